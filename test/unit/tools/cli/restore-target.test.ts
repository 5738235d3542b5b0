/** `picket restore` refuses while the running servers are a quorum, whatever their number. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import { type TestContext, test } from 'node:test';
import { loadConfigFile } from '../../../../node/common/config/load-config.ts';
import { checkTarget } from '../../../../node/tools/cli/backup/restore-target.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const WEIGHTS = ['group.1=1:2:3', 'weight.1=1', 'weight.2=1', 'weight.3=5'];

/** Checks server 1. Each letter is a voter or an observer; a capital one has its port open. */
async function check(t: TestContext, servers: string, lines: string[] = []): Promise<string[]> {
  const dir = tempDir();
  const serverLines = [];
  for (const [index, letter] of [...servers].entries()) {
    const [quorumPort, electionPort] = await claimPorts(2);
    if (letter === letter.toUpperCase()) {
      const listener = net.createServer((socket) => socket.destroy());
      t.after(() => listener.close());
      await once(listener.listen(electionPort, '127.0.0.1'), 'listening');
    }
    const role = letter.toLowerCase() === 'o' ? 'observer' : 'participant';
    serverLines.push(`server.${index + 1}=127.0.0.1:${quorumPort}:${electionPort}:${role}`);
  }
  const common = [
    `dataDir=${dir}`,
    `clientPort=${await claimPorts(1)}`,
    'initLimit=10',
    'syncLimit=5',
  ];
  fs.writeFileSync(`${dir}/myid`, '1\n');
  fs.writeFileSync(`${dir}/zoo.cfg`, [...common, ...serverLines, ...lines].join('\n'));
  return await checkTarget(loadConfigFile(`${dir}/zoo.cfg`).config);
}

test('a running minority with most of the weight is a quorum', async (t) => {
  await assert.rejects(check(t, 'vvV', WEIGHTS), /a quorum of the voters is running/);
  assert.equal((await check(t, 'vVv', WEIGHTS)).length, 1);
});

test('stopped observers do not hide a running quorum', async (t) => {
  await assert.rejects(check(t, 'vVVoo'), /a quorum of the voters is running/);
});

test('running observers make no quorum', async (t) => {
  assert.equal((await check(t, 'vVvOO')).length, 3);
});
