/** Shutting a board down, with harmless programs instead of `systemctl poweroff`. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import type { HostContext, LocalServer } from '../../../../firmware-host/host/component.ts';
import { HostAgent } from '../../../../firmware-host/host/host.ts';
import { createLivenessProbe } from '../../../../firmware-host/host/power/liveness-probe.ts';
import { shutDown } from '../../../../firmware-host/host/power/shut-down.ts';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { readOrEmpty } from '../../../../node/common/formats/optional-files.ts';
import { systemClock } from '../../../../node/common/system/system-clock.ts';
import { RawServer } from '../../../helpers/net/raw-sockets.ts';
import { eventually, Program } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';
import { lacksPrograms } from '../../../helpers/system/system-commands.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

/**
 * Returns the result, its text and the number of server stops. Without `poweroff`, there is no
 * shutdown command, which is the default with picket.trial=true.
 */
async function shutDownWith(
  poweroff?: string,
  canRestart = true,
  root = tempDir(),
): Promise<readonly [string, string, number]> {
  const lines = ['dataDir=/nowhere', 'picket.trial=true'];
  if (poweroff !== undefined) lines.push(`picket.host.poweroff=${poweroff}`);
  const { config } = loadConfig(lines.join('\n'), { file: 'zoo.cfg', readText: () => undefined });
  let stops = 0;
  const server: LocalServer = {
    message: null,
    send: () => undefined,
    restart: () => canRestart,
    notifyPowerFailure: () => undefined,
    stop: async () => {
      stops += 1;
    },
  };
  const context: HostContext = {
    config,
    clock: systemClock,
    log: new RecordingLog(),
    clusterKey: undefined,
    server,
  };
  const { end, text } = await shutDown(context, root);
  return [end, text, stops];
}

describe('shutting the board down', () => {
  it('stops the server, then runs the program', async () => {
    assert.deepEqual(await shutDownWith('true'), ['done', 'Board 1 is shutting down.', 1]);
  });

  it('reports why the shutdown failed', async () => {
    const [end, text, stops] = await shutDownWith('ls /nowhere/at/all');
    assert.deepEqual([end, stops], ['failed', 1]);
    assert.match(text, /^Board 1 cannot shut down: ls \/nowhere\/at\/all failed \(.*No such file/);
    assert.match(
      (await shutDownWith('/nowhere/program'))[1],
      /failed \(.*(not found|No such file)/,
    );
    assert.match((await shutDownWith('false'))[1], /false failed \(exit code 1\)/);
  });

  it('names a masked logind, if the program needs it', async () => {
    const root = tempDir();
    const program = path.join(root, 'systemctl');
    fs.writeFileSync(program, '#!/bin/sh\necho Failed to connect to bus >&2; exit 1', {
      mode: 0o755,
    });
    const failureOf = async (command: string) => (await shutDownWith(command, true, root))[1];
    assert.doesNotMatch(await failureOf(program), /logind/);
    fs.mkdirSync(path.join(root, 'etc/systemd/system'), { recursive: true });
    fs.symlinkSync('/dev/null', path.join(root, 'etc/systemd/system/systemd-logind.service'));
    assert.match(await failureOf(program), /systemd-logind is masked.* unmask systemd-logind/);
    assert.doesNotMatch(await failureOf('false'), /logind/);
  });

  const skip = process.platform === 'linux' ? lacksPrograms('flock', 'setsid') : 'needs /proc';
  it('kills what a failed program leaves running', { skip }, async () => {
    const directory = tempDir();
    const script = path.join(directory, 'off');
    // The leftover has no environment, which is also how any process looks during an exec.
    const leftover = "env -i setsid sh -c 'exec sleep 60 >&- 2>&-'";
    fs.writeFileSync(script, `exec 4<"$0"; flock 4; ${leftover} & exit 1`);
    assert.equal((await shutDownWith(`sh ${script}`))[0], 'failed');
    await new Program('flock', ['-w', '20', script, 'true']).awaitSuccess();
  });

  it('explains how to restart the server if the host agent does not', async () => {
    assert.match((await shutDownWith('false'))[1], /Its server is restarting\.$/);
    assert.match((await shutDownWith('false', false))[1], /`sudo systemctl start picket`/);
  });

  it('restarts the server if the program fails', async () => {
    const directory = tempDir();
    const pidFile = path.join(directory, 'runs');
    const lines = [`dataDir=${directory}`, 'picket.trial=true', 'picket.host.poweroff=false'];
    const { config } = loadConfig(lines.join('\n'), { file: 'zoo.cfg' });
    const contexts: HostContext[] = [];
    const host = new HostAgent({
      config,
      clusterKey: undefined,
      clock: systemClock,
      log: new RecordingLog(),
      command: ['sh', '-c', `echo $$ >> ${pidFile}; exec sleep 60`],
      noRestartExitCodes: new Set([0]),
      components: (context) => {
        contexts.push(context);
        return [];
      },
    });
    // The shell creates the file before it writes, so only complete lines count.
    const pids = (): string[] => readOrEmpty(pidFile).split('\n').slice(0, -1);
    await host.start();
    try {
      await eventually('the server to start', () => pids().length === 1);
      const [context] = contexts;
      assert.ok(context !== undefined);
      assert.match((await shutDown(context)).text, /Its server is restarting\.$/);
      await eventually('the server to restart', () => pids().length === 2);
    } finally {
      await host.stop();
    }
  });

  it('stops neither the machine nor the server with picket.trial=true', async () => {
    const [end, text, stops] = await shutDownWith();
    assert.deepEqual([end, stops], ['failed', 0]);
    assert.match(text, /picket\.host\.poweroff/);
  });
});

describe('the liveness probe', () => {
  it('succeeds with an open port and with a closed one', async () => {
    const listener = await RawServer.listen();
    const probe = await createLivenessProbe({ host: 'localhost', port: listener.port });
    assert.equal(await probe.isReachable(), true);
    await listener.close();
    assert.equal(await probe.isReachable(), true);
  });

  it('fails if the machine is unreachable', {
    skip: spawnSync('unshare', ['--net', 'true']).status !== 0 && 'needs a network namespace',
  }, async () => {
    // In a new namespace even loopback is down.
    const module = new URL(
      '../../../../firmware-host/host/power/liveness-probe.js',
      import.meta.url,
    );
    const script = `import { createLivenessProbe } from '${module}';
      const machine = await createLivenessProbe({ host: '127.0.0.1', port: 4888 });
      console.log('reachable', await machine.isReachable());`;
    const node = [process.execPath, '--input-type=module', '-e', script];
    const output = await new Program('unshare', ['--net', ...node]).awaitSuccess(20_000);
    assert.match(output, /^reachable false$/m);
  });
});
