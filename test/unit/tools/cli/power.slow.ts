/** `picket power` without a host agent, and the power warnings of `picket check`. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { beforeEach, describe, it } from 'node:test';
import { createCommand } from '../../../../firmware-host/host/power/protocol.ts';
import {
  formatOverrideCommand,
  isUnderSudo,
} from '../../../../node/tools/cli/power/power-command.ts';
import { MAIN } from '../../../helpers/commands/run-picket.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const CLI = path.join(import.meta.dirname, '../../../../node/tools/cli');
/** The conventional uid and gid of `nobody`. */
const NOBODY = 65_534;

let directory = '';
let config = '';

beforeEach(() => {
  directory = tempDir();
  fs.chmodSync(directory, 0o755);
  config = path.join(directory, 'zoo.cfg');
  fs.writeFileSync(path.join(directory, 'myid'), '1\n');
  fs.writeFileSync(path.join(directory, 'key'), 'a secret of the cluster\n', { mode: 0o600 });
  configure(`picket.cluster.keyFile=${directory}/key`);
});

function configure(...lines: readonly string[]): void {
  const servers = [1, 2, 3].map((sid) => `server.${sid}=127.0.0.${sid}:2888:3888`);
  const head = [`dataDir=${directory}`, 'clientPort=2181', ...servers];
  fs.writeFileSync(config, `${[...head, ...lines].join('\n')}\n`);
}

function run(...args: readonly string[]): { code: number | null; text: string } {
  const child = spawnSync(process.execPath, args, { encoding: 'utf8' });
  return { code: child.status, text: child.stdout + child.stderr };
}

function runPicket(...args: readonly string[]): { code: number | null; text: string } {
  return run(MAIN, ...args);
}

describe('picket power', () => {
  it('names the setting that starts the full agent on a plain board', () => {
    const status = () => runPicket('power', 'status', '--config', config).text;
    assert.match(status(), /no host agent is listening.* doctor if that fails/s);
    configure('picket.host.agent=auto');
    assert.match(status(), /full host agent is off; .*config set picket\.host\.agent=always/s);
  });

  it('advises sudo for whichever file the user cannot read', () => {
    const command = path.join(CLI, 'power/power-command.js');
    const code = `
      const { runPower } = await import(${JSON.stringify(command)});
      if (process.getuid() === 0) {
        process.setgroups([]);
        process.setgid(${NOBODY});
        process.setuid(${NOBODY});
      }
      const options = { config: process.argv[1], now: false, json: false };
      process.exitCode = await runPower('status', undefined, options);`;
    for (const name of ['key', 'myid', 'zoo.cfg']) {
      // Unreadable for the owner too, because these tests may not run as root.
      fs.chmodSync(path.join(directory, name), 0);
      const result = run('--input-type=module', '-e', code, config);
      const file = path.join(directory, name);
      const text = `picket power: permission denied for ${file}; try again with sudo\n`;
      assert.deepEqual(result, { code: 36, text });
      fs.chmodSync(file, 0o644);
    }
  });

  it('prefixes errors with its name, and prints a command that can be pasted', () => {
    const unknownBoard = runPicket('power', 'off', 'board9', '--config', config);
    assert.match(unknownBoard.text, /^picket power: unknown board board9/);
    const withoutAgent = runPicket('power', 'status', '--config', config);
    assert.equal(withoutAgent.code, 36);
    assert.match(
      withoutAgent.text,
      new RegExp(`^picket power: no host .*picket(?:\\.js)? host ${config}$`, 'm'),
    );
  });

  it('prints the command that overrides a refusal, with the same options', () => {
    const powerCommand = { ...createCommand('off', 2), forMs: 600_000, isNow: true };
    const defaultText = formatOverrideCommand(powerCommand, 6881, {
      configFile: undefined,
      isSudo: false,
    });
    assert.equal(defaultText, 'picket power off 2 --for 600s --now --anyway 6881');
    const sudoText = formatOverrideCommand(powerCommand, 6881, {
      configFile: '/my files/a',
      isSudo: true,
    });
    assert.equal(
      sudoText,
      "sudo picket power off 2 --for 600s --now --config '/my files/a' --anyway 6881",
    );
    const cycle = { ...createCommand('cycle', 2), forMs: 5000, isDefaultTime: true };
    assert.equal(
      formatOverrideCommand(cycle, 6881, { configFile: undefined, isSudo: false }),
      'picket power cycle 2 --anyway 6881',
    );
    assert.equal(isUnderSudo(0, { SUDO_USER: 'pi' }), true);
    assert.equal(isUnderSudo(0, {}), false);
    assert.equal(isUnderSudo(1000, { SUDO_USER: 'pi' }), false);
  });
});

describe('picket check', () => {
  const relay = 'picket.power.2=shelly,url=http://127.0.0.1';

  it('reports a shutdown program that does not exist', () => {
    configure('picket.host.poweroff=/nowhere/at/all -h');
    assert.match(
      runPicket('check', config).text,
      /poweroff: there is no program \/nowhere\/at\/all;/,
    );
    configure('picket.host.poweroff=true');
    assert.doesNotMatch(runPicket('check', config).text, /there is no program/);
  });

  it('advises /dev/serial/by-path for an LCUS relay, which has no serial number', () => {
    const lcus = (port: string): string => `picket.power.2=lcus,port=${port},relay=1,contact=nc`;
    for (const port of ['/dev/serial/by-id/usb-1a86_USB_Serial-if00-port0', '/dev/ttyUSB0']) {
      configure(lcus(port));
      assert.match(runPicket('check', config).text, /picket\.power\.2.* \/dev\/serial\/by-path/);
    }
    configure(lcus('/dev/serial/by-path/platform-usb-0:1.2:1.0-port0'));
    assert.doesNotMatch(runPicket('check', config).text, /by-path/);
  });

  it('warns about relays without a cluster key', () => {
    configure(relay);
    assert.match(
      runPicket('check', config).text,
      /without .*keyFile, a host agent cannot switch the power of another/,
    );
    configure(relay, `picket.cluster.keyFile=${directory}/key`);
    assert.doesNotMatch(
      runPicket('check', config).text,
      /a host agent cannot switch the power of another/,
    );
  });
});
