/** Power lines while the members and zoo.cfg change. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { RelayBank } from '../../../../firmware-host/host/power/relay-bank.ts';
import { SupervisorComponent } from '../../../../firmware-host/host/supervisor-component.ts';
import { Wiring } from '../../../../firmware-host/host/wiring.ts';
import type { Relay } from '../../../../firmware-host/relays/relay.ts';
import { watchConfigFile } from '../../../../node/common/config/file-watch.ts';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import type { PeerConfig } from '../../../../node/common/config/peer-config.ts';
import { FakeSupervisor } from '../../../helpers/boards/fake-supervisor.ts';
import { NO_SOCAT, SerialCable } from '../../../helpers/boards/serial-cable.ts';
import { ManualClock } from '../../../helpers/sim/manual-clock.ts';
import { until } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const POWER = 'picket.power.3=tasmota,url=http://plug3';

function linesOf(hosts: string): string {
  return [...hosts].map((host, i) => `server.${i + 1}=${host}:2888:3888\n`).join('');
}

/** Each letter of `hosts` is the host of a server. */
function fileOf(hosts: string, power = POWER): PeerConfig {
  const text = `dataDir=/d\nclientPort=2181\nreconfigEnabled=true\n${linesOf(hosts)}${power}`;
  return loadConfig(text, { file: 'zoo.cfg', readText: () => '1' }).config;
}

describe('a power line', () => {
  it('is not used for an id that has moved, until zoo.cfg has the new host too', () => {
    const wiring = new Wiring(fileOf('abc'));
    wiring.updateMembers(linesOf('abd'));
    assert.equal(wiring.hosts.get(3), 'd');
    assert.match(
      wiring.findProblem(3) ?? '',
      /server 3 is on d, but its relay is configured for c/,
    );
    wiring.reload(fileOf('abc'));
    assert.notEqual(wiring.findProblem(3), null);
    wiring.reload(fileOf('abd'));
    assert.equal(wiring.findProblem(3), null);
  });

  it('may precede its server, and stays with that board after a removal', () => {
    const wiring = new Wiring(fileOf('ab'));
    wiring.updateMembers(linesOf('abc'));
    assert.equal(wiring.findProblem(3), null);
    wiring.updateMembers(linesOf('ab'));
    wiring.reload(fileOf('ab'));
    assert.deepEqual([wiring.findProblem(3), wiring.hosts.get(3)], [null, 'c']);
    wiring.updateMembers(linesOf('abd'));
    assert.notEqual(wiring.findProblem(3), null);
    wiring.reload(fileOf('ab'));
    assert.equal(wiring.findProblem(3), null);
  });

  it("causes no dying gasp for an id that has left the supervisor's board", {
    skip: NO_SOCAT,
  }, async (t) => {
    const cable = new SerialCable();
    await cable.plug();
    const clock = new ManualClock();
    const supervisor = new FakeSupervisor(cable, () => clock.nowMs());
    const lines = [2, 3].map((sid) => `picket.power.${sid}=supervisor,board=${sid}\n`);
    const portLine = `picket.supervisor.port=${cable.path}\n`;
    const wiring = new Wiring(fileOf('abc', portLine));
    const gasps: number[] = [];
    const context = { config: wiring.config, clock, log: new RecordingLog() };
    const announcer = { announcePowerLoss: (sid: number) => void gasps.push(sid) };
    const component = new SupervisorComponent(context, announcer, wiring);
    t.after(() => component.stop().then(() => cable.dispose()));
    await component.start();
    wiring.reload(fileOf('abc', portLine + lines.join('')));
    wiring.updateMembers(linesOf('abd'));
    await until('the link to be up', 20_000, () => component.link?.state ?? void clock.advance(50));
    // From here on time stands still, so a busy machine makes no report late.
    for (const board of [3, 2]) supervisor.reportPowerLoss(board);
    await until('a gasp', 20_000, () => gasps.length > 0);
    assert.deepEqual(gasps, [2]);
  });

  it('still restores the power that it has cut, and then gives way to its successor', async () => {
    const opener = (name: string) => async (): Promise<Relay> => {
      const nothing = async (): Promise<void> => undefined;
      const isOn = async (): Promise<null> => null;
      return { name, hasTimer: false, isOn, on: nothing, off: nothing, close: nothing };
    };
    const openers = new Map([[3, opener('old')]]);
    let [isCut, problem]: [boolean, string | null] = [true, null];
    const bank = new RelayBank(openers, { isCut: () => isCut, findProblem: () => problem });
    await bank.query(3);
    problem = 'moved';
    assert.equal((await bank.query(3)).relay.name, 'old');
    assert.throws(() => bank.checkMayCut(3), /moved/);
    problem = null;
    openers.set(3, opener('new'));
    assert.equal((await bank.query(3)).relay.name, 'old');
    assert.throws(() => bank.checkMayCut(3), /switch it on first/);
    isCut = false;
    assert.equal((await bank.query(3)).relay.name, 'new');
    bank.checkMayCut(3);
  });
});

it('zoo.cfg is read again once it has stopped changing, unless it is invalid', () => {
  const directory = tempDir();
  const file = path.join(directory, 'zoo.cfg');
  fs.writeFileSync(path.join(directory, 'myid'), '1');
  fs.writeFileSync(file, `dataDir=${directory}\nclientPort=1\nreconfigEnabled=true\n`);
  const [timers, log] = [new ManualClock(), new RecordingLog()];
  const seen: unknown[] = [];
  const stop = watchConfigFile(file, { timers, log }, ({ power }) => seen.push(power.get(3)));
  const append = (text: string, polls: number): void => {
    fs.appendFileSync(file, text);
    for (let count = 0; count < polls; count += 1) timers.advance(500);
  };
  append(`${linesOf('ab')}${POWER},relay=1`, 1);
  append('2\r\n', 5);
  assert.match(JSON.stringify(seen), /^\[\{[^[]*"relay":12,[^{]*\}\]$/);
  append('picket.power.4=toaster\n', 5);
  assert.match(log.lines.join('\n'), /previous version stays in use: .*picket\.power\.4=toaster/);
  stop();
  fs.writeFileSync(file, `dataDir=${directory}\nclientPort=1\n`);
  append('', 5);
  assert.equal(seen.length, 1);
});
