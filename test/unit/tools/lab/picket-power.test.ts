/** When the lab retries `picket power`. A script replays the refusals of real host agents. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import type { LocalServer } from '../../../../firmware-host/host/component.ts';
import { PowerControl } from '../../../../firmware-host/host/power/power-control.ts';
import type { PowerOutcome } from '../../../../firmware-host/host/power/protocol.ts';
import type { Relay } from '../../../../firmware-host/relays/relay.ts';
import { loadConfigFile } from '../../../../node/common/config/load-config.ts';
import { systemClock } from '../../../../node/common/system/system-clock.ts';
import { type PowerCliAction, runPower } from '../../../../node/tools/cli/power/power-command.ts';
import {
  type Launch,
  runPicketPower,
} from '../../../../node/tools/lab/boards/real/picket-power.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { eventually } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

/** Whether the lab runs the command again after this output of `picket power --json`. */
async function isRetried(action: PowerCliAction, refusal: object): Promise<boolean> {
  const scripts = ['echo "$0"; exit 36'];
  const launch: Launch = () => spawn('sh', ['-c', scripts.pop() ?? '', JSON.stringify(refusal)]);
  return (await runPicketPower(launch, 'zoo.cfg', action, '2')).problem === undefined;
}

/** Starts the host agent of server `sid`, and returns a function that runs `picket power` there. */
async function startAgent(t: TestContext, sid: number, port: number, relays: Map<number, Relay>) {
  const dataDir = tempDir();
  const file = path.join(dataDir, 'zoo.cfg');
  const lines = [`dataDir=${dataDir}`, 'picket.trial=true', `picket.host.port=${port}`];
  const servers = [1, 2, 3].map((each) => `server.${each}=127.0.0.${each}:2888:3888`);
  fs.writeFileSync(file, [...lines, ...servers].join('\n'));
  fs.writeFileSync(path.join(dataDir, 'myid'), `${sid}\n`);
  const peer: LocalServer = {
    message: null,
    send: () => undefined,
    notifyPowerFailure: () => undefined,
    stop: async () => undefined,
    restart: () => false,
  };
  const { config } = loadConfigFile(file);
  const clusterKey = { first: Buffer.from('the key of these boards') };
  const agent = new PowerControl(
    { config, clock: systemClock, log: new RecordingLog(), clusterKey, server: peer },
    {
      relays: new Map([...relays].map(([board, relay]) => [board, async () => relay])),
      ensemble: {
        checkSpare: async () => ({ isSpare: false, text: 'No.' }),
        probe: async () => ({ isResponding: true, isOnline: true, offline: [] }),
      },
    },
  );
  await agent.start();
  t.after(async () => {
    await agent.stop();
  });
  return async (action: PowerCliAction, board: number): Promise<PowerOutcome> => {
    let json = '';
    const print = (text: string): void => {
      json += text;
    };
    const options = { config: file, now: false, json: true };
    await runPower(action, `${board}`, options, { print, printError: () => undefined });
    return JSON.parse(json);
  };
}

test('power on is retried after any refusal, power off only if an agent is busy', async (t) => {
  let finishOn: (() => void) | undefined;
  const relay: Relay = {
    name: 'the test relay',
    hasTimer: false,
    isOn: async () => true,
    on: () =>
      new Promise((resolve) => {
        finishOn = resolve;
      }),
    off: () => assert.fail('no board is switched off'),
    close: async () => undefined,
  };
  const [port = 0] = await claimPorts(1);
  const first = await startAgent(t, 1, port, new Map([[3, relay]]));
  const second = await startAgent(t, 2, port, new Map([[1, relay]]));

  const powerOn = first('on', 3);
  await eventually('the relay to be switched', () => finishOn !== undefined);
  // Refused locally, refused after being forwarded, and refused because another agent is busy.
  const busy = [await first('off', 3), await second('off', 3), await second('off', 1)];
  finishOn?.();
  assert.equal((await powerOn).end, 'done');
  const quorumRefusal = await first('off', 3);
  assert.equal(quorumRefusal.end, 'needed');

  const flagOnlyRefusals = busy.map((refusal) => ({ ...refusal, text: 'Reworded.' }));
  await Promise.all([
    ...flagOnlyRefusals.map(async (refusal) => {
      assert.ok(await isRetried('off', refusal), JSON.stringify(refusal));
    }),
    isRetried('off', quorumRefusal).then((result) => assert.equal(result, false)),
    isRetried('on', quorumRefusal).then((result) => assert.equal(result, true)),
  ]);
});
