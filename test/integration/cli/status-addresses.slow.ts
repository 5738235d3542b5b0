/** The addresses at which `picket status` looks for real servers. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { queryServer } from '../../../node/server/ensemble/query-server.ts';
import { statusJson } from '../../helpers/commands/status-command.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;

it('status finds a server at the client host of its line while there is no leader', async (t) => {
  const ensemble = await PicketEnsemble.start(4, { clientAddresses: true, wait: false });
  t.after(() => ensemble.stop());
  await Promise.all(ensemble.servers.map(({ sid }) => ensemble.kill(sid)));
  for (const { sid, dir, clientPort } of ensemble.servers.slice(0, 2)) {
    const file = path.join(dir, 'zoo.cfg');
    const config = fs.readFileSync(file, 'utf8').replace(/^clientPortAddress=.*/m, '');
    fs.writeFileSync(file, config.replace(/^(server\.2=.*);127\.0\.0\.1/m, '$1;127.0.0.2'));
    await ensemble.restart(sid, false);
    await until(`server ${sid} to respond`, WAIT_MS, async () => {
      return (await queryServer({ host: `127.0.0.${sid}`, port: clientPort })).kind === 'boards';
    });
  }
  const { code, boards } = await statusJson(ensemble.server(1).clientPort);
  assert.equal(code, 31);
  assert.equal(boards.map(({ role }) => role).join(' '), 'looking looking offline offline');
  assert.deepEqual([boards[0]?.clientHost, boards[1]?.clientHost], [undefined, '127.0.0.2']);
});
