/** Behavior shared by the commands that take a server: option syntax, and a missing quorum. */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { startPicket } from '../../helpers/commands/run-picket.ts';
import { claimMembers, PicketEnsemble } from '../../helpers/servers/picket.ts';
import { awaitExit } from '../../helpers/servers/server-home.ts';
import { type Program, until } from '../../helpers/system/processes.ts';

function picket(t: TestContext, line: string): Program {
  const program = startPicket(line.split(' '));
  t.after(() => program.stop());
  return program;
}

/** Starts one server of three, and waits until its `srvr` response matches `state`. */
async function startWithoutQuorum(
  t: TestContext,
  state: RegExp,
  config: string[] = [],
): Promise<string> {
  const foreign = await claimMembers(2, 2);
  const ensemble = await PicketEnsemble.start(1, { foreign, config, wait: false });
  t.after(() => ensemble.stop());
  const { clientPort } = ensemble.server(1);
  await until(`${state}`, 30_000, async () => state.test(await fourLetter(clientPort, 'srvr')));
  return ensemble.connectString;
}

describe('commands that take a server', { concurrency: true }, () => {
  test('options work with one dash and with two', async (t) => {
    const ensemble = await PicketEnsemble.start(1);
    t.after(() => ensemble.stop());
    const server = ensemble.connectString;
    const lines: [string, RegExp][] = [
      [`cli --server ${server} ls /`, /\[zookeeper]/],
      [`cli --timeout=20000 --server=${server} ls /`, /\[zookeeper]/],
      [`status -server ${server} -json`, /"leaderSid"/],
      [`spare 7 -server=${server}`, /\b7\b/],
      [`bench -server ${server} nothing`, /unknown workload 'nothing'/],
    ];
    for (const [line, expected] of lines) {
      assert.match((await awaitExit(picket(t, line))).output, expected, line);
    }
  });

  test('cli and bench report a missing quorum', async (t) => {
    const server = await startWithoutQuorum(t, /Reason/);
    const reason = /the server has no quorum \(1 of 3 servers reachable/;
    const cli = picket(t, `cli -server ${server} ls /`);
    await cli.waitFor(/still trying/);
    assert.match(cli.output, reason);
    assert.match((await awaitExit(picket(t, `bench --server ${server}`))).output, reason);
  });

  test('cli reports read-only mode', async (t) => {
    const server = await startWithoutQuorum(t, /Mode: read-only/, ['readonlymode.enabled=true']);
    const cli = picket(t, `cli -server ${server} ls /`);
    await cli.waitFor(/still trying/);
    assert.match(cli.output, /no quorum and accepts only read-only clients/);
  });
});
