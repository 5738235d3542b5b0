/** An ordinary user who may not read a server's files gets one message: to use sudo. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { before, describe, it } from 'node:test';
import { MAIN, runPicket } from '../../helpers/commands/run-picket.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const [SERVER_UID, USER_UID] = [61_001, 61_002];
const skip = process.getuid?.() === 0 && process.platform === 'linux' ? false : 'requires root';

describe('without sudo', { skip, concurrency: 2 }, () => {
  const dir = tempDir();
  const [file, key, data] = [`${dir}/zoo.cfg`, `${dir}/cluster.key`, `${dir}/data`];
  const runAs = (uid: number, line: string) => {
    const user = [`--reuid=${uid}`, `--regid=${uid}`, '--clear-groups'];
    return runPicket(line.split(' '), { program: ['setpriv', ...user, process.execPath, MAIN] });
  };

  // The owners and modes of a board after `picket init`.
  before(() => {
    fs.chmodSync(dir, 0o755);
    fs.mkdirSync(data, { mode: 0o750 });
    fs.writeFileSync(path.join(data, 'myid'), '1\n');
    fs.writeFileSync(key, `${'0123456789abcdef'.repeat(4)}\n`, { mode: 0o640 });
    fs.chownSync(data, SERVER_UID, SERVER_UID);
    fs.chownSync(key, 0, SERVER_UID);
    const servers = [1, 2, 3].map((sid) => `server.${sid}=127.0.0.1:${sid}1:${sid}2`);
    const lines = [`dataDir=${data}`, 'clientPort=1', `picket.cluster.keyFile=${key}`, ...servers];
    fs.writeFileSync(file, `${[...lines, 'initLimit=10', 'syncLimit=5'].join('\n')}\n`);
  });

  const commands = 'check,doctor,members,recover,set-aside,await-space,log wear,mqtt status,invite';
  const lines = [
    ...commands.split(',').map((command) => `${command} --config FILE`),
    'restart --config FILE --wait 1s',
    'history /a --config FILE',
    'revert /a --config FILE',
    'log verify DATA',
    'export DATA --to DATA2',
  ];
  for (const line of lines) {
    it(`picket ${line} only says to use sudo`, async () => {
      const args = line.replace('FILE', file).replaceAll('DATA', data);
      const { code, output } = await runAs(USER_UID, args);
      assert.equal(code, 2);
      assert.match(output, /^.* with sudo\n$/);
      assert.doesNotMatch(output, /missing|not exist|read permission/);
    });
  }

  it('check --json reports it as its only finding', async () => {
    const { findings } = JSON.parse((await runAs(USER_UID, `check ${file} --json`)).stdout);
    assert.equal(findings.length, 1);
    assert.match(findings[0].text, /with sudo$/);
  });

  it("setting needs no sudo, and neither does the server's own user", async () => {
    assert.equal((await runAs(USER_UID, `setting ${file} clientPort`)).output, '1\n');
    assert.match((await runAs(SERVER_UID, `check ${file}`)).output, /replicated, server 1/);
  });
});
