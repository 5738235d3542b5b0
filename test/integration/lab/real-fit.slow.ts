/** Tests real boards that differ from the scenario's layout. Processes emulate the boards. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { BoardSpec } from '../../../node/tools/lab/boards/boards.ts';
import { openBoards } from '../../../node/tools/lab/boards/open-boards.ts';
import type { RunListener, RunRecord } from '../../../node/tools/lab/record.ts';
import { addressOf, LAB_ZNODE } from '../../../node/tools/lab/run/lab-tree.ts';
import { findIncompatibility } from '../../../node/tools/lab/run/real-compatibility.ts';
import { runScenario } from '../../../node/tools/lab/run/run-scenario.ts';
import { parseScenario } from '../../../node/tools/lab/scenario/read-scenario.ts';
import { sendFourLetterWord, WAIT_MS } from '../../helpers/lab/lab-boards.ts';
import { until } from '../../helpers/system/processes.ts';

const FAILOVER = 'steps: unplug the leader for 1s\nmust hold: another board takes the lead';
const QUORUM = 'workload: quorum\nsteps: wait 1s';
const RUN = {
  version: '',
  seed: 1,
  command: '',
  waitTimeoutMs: WAIT_MS,
  listener: { onStart() {}, onPrompt() {}, onEvent() {}, onEnd() {} } satisfies RunListener,
};

type AssertRefused = (text: string, expectedSummary: RegExp) => Promise<RunRecord>;

async function startEnsemble(t: TestContext, boards: readonly BoardSpec[]): Promise<AssertRefused> {
  const ensemble = await openBoards({ kind: 'processes', layout: { boards } });
  t.after(() => ensemble.close());
  await ensemble.start();
  for (const { sid } of ensemble.all)
    await until('the server to report a role', WAIT_MS, async () =>
      /^Mode: /m.test(await sendFourLetterWord(ensemble, sid)),
    );
  const from = { addresses: ensemble.all.map(addressOf).join() };
  const switching = { ask: (request: string) => assert.fail(request) };
  return async (text, expectedSummary) => {
    const record = await runScenario({
      ...RUN,
      scenario: parseScenario('f', text),
      boards: { kind: 'real', real: { from, switching, labZnode: LAB_ZNODE } },
      signal: t.signal,
    });
    assert.match(record.summary, expectedSummary);
    assert.equal(record.outcome, 'not tried');
    assert.deepEqual(record.requests, []);
    return record;
  };
}

test('scenarios that a single real board cannot run are "not tried"', async (t) => {
  const assertRefused = await startEnsemble(t, [{}]);
  await assertRefused(QUORUM, /needs at least 2 boards.*you have board 1/);
  await assertRefused('steps: stop a follower', /There is no follower/);
  await assertRefused('observers: board 3\nsteps: stop an observer', /There is no observer/);
  await assertRefused('workload: election\nsteps: wait 1s', /captures election messages/);
  await assertRefused('workload: digests\nsteps: wait 1s', /modifies a server's files/);
  // No step runs, not even those before the damage.
  await assertRefused('steps: [stop board 1, damage the data of board 1]', /use virtual boards/);
  await assertRefused('steps: wait for a voter change', /does not track the voters/);
  await assertRefused(
    'steps: wait 1s\nmust hold: a standby replaces each failed voter',
    /does not track the voters/,
  );
});

test('a real observer is recorded as one, and does not count as a voter', async (t) => {
  const assertRefused = await startEnsemble(t, [{}, {}, { isObserver: true }]);
  const { boards } = await assertRefused(FAILOVER, /for 3 voting boards. You have 2/);
  assert.deepEqual(
    boards.map(({ isObserver }) => isObserver),
    [false, false, true],
  );
});

test('real boards may differ in count or ids if the scenario allows it', () => {
  const incompatibility = (text: string, ...sids: number[]): string | null =>
    findIncompatibility(
      parseScenario('f', text),
      sids.map((sid) => ({ sid, isObserver: false })),
    );
  assert.equal(incompatibility(`boards: 5\n${FAILOVER}`, 11, 12, 13), null);
  assert.equal(incompatibility(`boards: 2\n${FAILOVER}`, 1, 2), null);
  assert.equal(incompatibility(FAILOVER.replace('hold', 'break'), 1, 2), null);
  assert.equal(incompatibility('steps: unplug all boards', 1), null);
  assert.match(incompatibility(QUORUM, 2, 3, 4) ?? '', /numbered 1 and 2/);
});

test('the registry workload runs with the default four-letter word whitelist', async ({
  signal,
}) => {
  const scenario = parseScenario('f', 'boards: 1\nworkload: registry\nsteps: wait 100ms');
  const layout = { ...scenario.layout, config: { '4lw.commands.whitelist': 'srvr' } };
  const record = await runScenario({
    ...RUN,
    scenario: { ...scenario, layout },
    boards: { kind: 'processes' },
    signal,
  });
  assert.equal(record.outcome, 'as expected', record.summary);
  const expiryResult = record.promises.find(({ promise }) =>
    promise.startsWith('a silent service'),
  );
  assert.match(String(expiryResult?.evidence), /add conf to 4lw.commands.whitelist/);
});
