/** Root manages an ensemble from `init` that requires logins. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { afterEach, test } from 'node:test';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { LOGIN_MODULE, LoginClient } from '../../helpers/clients/login-client.ts';
import { SetupBoard } from '../../helpers/commands/setup-board.ts';
import { killAll } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

afterEach(killAll);

test('only root gets into an ensemble that requires logins and has no user', async () => {
  const jaas = `${tempDir()}/jaas.conf`;
  fs.writeFileSync(jaas, `Server { ${LOGIN_MODULE}; };`, { mode: 0o600 });
  const lines = [`picket.sasl.jaasFile=${jaas}`, 'sessionRequireClientSASLAuth=true'];
  const [first, second] = [await SetupBoard.create(...lines), await SetupBoard.create(...lines)];
  const invitation = await first.invite('init');
  await second.succeeds(invitation.join, /Joined as server 2/);
  await invitation.program.stop('SIGTERM');

  for (const login of ['bob:secret', 'super:guess']) {
    const client = await LoginClient.open(first.clientPort);
    await client.addAuth('digest', login);
    assert.equal(await client.get('/'), ErrorCode.noAuth);
  }
  await first.succeeds('get /');
  await first.succeeds('bench read --duration 1s --connections 2');

  // The socket needs no secret.
  for (const name of ['super-login', 'cluster-key'])
    fs.writeFileSync(second.path(name), `super:${'outdated'.repeat(4)}\n`);
  await second.succeeds('get /');
  const { output } = await second.run(`get / --server 127.0.0.1:${first.clientPort}`);
  assert.match(output, /accepts neither this board's cluster key nor its other logins/);
  await first.succeeds('members remove 2 --force');
});
