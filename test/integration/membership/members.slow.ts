/** Real servers store their last known voters, and `picket members --forget` clears them. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { awaitExit, ServerHome } from '../../helpers/servers/server-home.ts';
import { until } from '../../helpers/system/processes.ts';

test('a former ensemble member refuses to serve alone until it forgets its voters', async (t) => {
  const ensemble = await PicketEnsemble.start(3);
  const home = new ServerHome();
  t.after(async () => {
    await ensemble.stop();
    home.remove();
  });
  const client = await connectClient(ensemble, [1, 2, 3]);
  await client.create('/kept', 'here');
  await client.close();
  const { dir, clientPort } = ensemble.server(1);
  const dataDir = path.join(dir, 'data');
  const file = path.join(dataDir, 'voters');
  await until('server 1 to store its voters', 10_000, () =>
    /^1:2:3$/m.test(fs.readFileSync(file, 'utf8')),
  );
  for (const sid of [1, 2, 3]) await ensemble.kill(sid);

  home.configure(clientPort, ['server.1=127.0.0.1:2888:3888'], dataDir);
  const refused = await home.runToExit();
  assert.equal(refused.code, ExitCode.invalidInvocation, refused.output);
  assert.match(refused.output, /last ran in an ensemble with other servers \(2, 3\)/);
  const listing = await runPicket(['members', home.configFile]);
  assert.equal(listing.code, ExitCode.ok, listing.stderr);
  assert.match(listing.stdout, /configured voters +1\nlast known voters +1, 2, 3\n/);

  const forgetResult = await runPicket(['members', home.configFile, '--forget']);
  assert.match(forgetResult.stdout, /^Forgot .* 1, 2, 3\.\n[\s\S]*must never start again/);
  const standalone = await home.serve();
  const reader = await connectClient(ensemble, [1]);
  assert.equal(String((await reader.getData('/kept')).data), 'here');
  await reader.close();
  const inUse = await runPicket(['members', home.configFile, '--forget']);
  assert.equal(inUse.code, ExitCode.dataDirInUse, inUse.stderr);
  await standalone.stop();
});

test('a damaged voters file prevents startup', async (t) => {
  const home = new ServerHome();
  t.after(() => home.remove());
  home.configure((await claimPorts(1))[0] ?? 0);
  fs.mkdirSync(home.dataDir, { recursive: true });
  fs.writeFileSync(path.join(home.dataDir, 'voters'), '# \0\0\0\n1:2:\n');
  const exit = await awaitExit(home.start());
  assert.equal(exit.code, ExitCode.dataDir, exit.output);
  assert.match(exit.output, /valid list of the last known voters.*picket(\.js)? members --forget/);
  assert.equal((await runPicket(['members', home.configFile, '--forget'])).code, ExitCode.ok);
  assert.ok(!fs.existsSync(path.join(home.dataDir, 'voters')));
});
