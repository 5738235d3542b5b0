/** The startup decision, over all combinations of configuration and stored state. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readConfig } from '../../../../node/common/config/load-config.ts';
import { decideStart, type StartState } from '../../../../node/storage/replica/start-decision.ts';

const line = (sid: number, role = 'participant'): string =>
  `server.${sid}=b${sid}:2888:3888:${role}\n`;
const LINES = {
  none: '',
  self: line(1),
  withObserver: line(1) + line(2, 'observer'),
  three: line(1) + line(2) + line(3),
  asObserver: line(1, 'observer') + line(2) + line(3),
};
const VERSION = 'version=100000005';
const MEMBERS = {
  none: null,
  forgotten: { committed: null, pending: null },
  self: { committed: LINES.self + VERSION, pending: null },
  three: { committed: LINES.three + VERSION, pending: null },
  pending: { committed: null, pending: LINES.three + VERSION },
};
const BOTH = [false, true];

function product<T extends Record<string, readonly unknown[]>>(axes: T) {
  let rows: object[] = [{}];
  for (const [name, values] of Object.entries(axes))
    rows = rows.flatMap((row) => values.map((value) => ({ ...row, [name]: value })));
  return rows as { [K in keyof T]: T[K][number] }[];
}

const STATES: StartState[] = product({
  hasVote: BOTH,
  hasTransactions: BOTH,
  members: Object.values(MEMBERS),
  voters: [[], ['1'], ['1:2:3'], ['1:2:3', '1']],
  hasBootstrapMarker: BOTH,
  hasMyId: BOTH,
  isRepairing: [false],
  isRestoredOrRecovered: BOTH,
  successor: [
    null,
    { ensembleId: '0123456789abcdef', epoch: 1001, reportedBy: '2', listsThisServer: false },
  ],
});

const CASES = product({
  lines: Object.values(LINES),
  isDynamic: BOTH,
  standaloneEnabled: BOTH,
  reconfigEnabled: BOTH,
  autocreate: BOTH,
}).flatMap((file) => {
  const text = [
    'dataDir=/data\nclientPort=2181',
    `standaloneEnabled=${file.standaloneEnabled}`,
    `reconfigEnabled=${file.reconfigEnabled}`,
    `db.autocreate=${file.autocreate}`,
    file.isDynamic ? 'dynamicConfigFile=/dynamic' : file.lines,
  ].join('\n');
  const readText = (name: string): string => (name === '/dynamic' ? file.lines : '1');
  const { config, findings } = readConfig(text, { file: '/zoo.cfg', readText, hostNames: [] });
  if (findings.problems.length > 0) return [];
  return STATES.map((state) => ({
    ...file,
    ...state,
    decision: decideStart(config, state),
    inRepair: decideStart(config, { ...state, hasVote: false, isRepairing: true }),
    isStandalone: config.mode === 'standalone',
    isDeliberate: file.lines === '' && !file.isDynamic,
    isOnlyVoter: file.lines === LINES.self || file.lines === LINES.withObserver,
    isBlank:
      !state.hasVote &&
      !state.hasTransactions &&
      !state.members &&
      !state.voters.length &&
      !state.successor,
    knowsOthers:
      state.voters.includes('1:2:3') ||
      state.members === MEMBERS.three ||
      state.members === MEMBERS.pending,
  }));
});

type Case = (typeof CASES)[number];

function outcomeOf({ decision }: Pick<Case, 'decision'>): string {
  return 'hasVote' in decision && decision.hasVote ? `${decision.kind} with a vote` : decision.kind;
}

/** The cases that match have exactly these outcomes. */
function rule(name: string, matches: (it: Case) => boolean, ...outcomes: string[]): void {
  test(name, () => {
    const cases = CASES.filter(matches);
    assert.equal(
      cases.find((it) => !outcomes.includes(outcomeOf(it))),
      undefined,
    );
    assert.deepEqual(new Set(cases.map(outcomeOf)), new Set(outcomes));
  });
}

test('a server in a repair never founds an ensemble, votes or runs standalone', () => {
  const outcomes = (cases: Case[]) =>
    new Set(cases.map((it) => outcomeOf({ decision: it.inRepair })));
  assert.deepEqual(outcomes(CASES), new Set(['join', 'wait', 'refuse']));
  assert.deepEqual(outcomes(CASES.filter((it) => it.isStandalone)), new Set(['refuse']));
});

rule(
  'a file without server lines starts on any data',
  (it) => it.isDeliberate,
  'found with a vote',
  'join with a vote',
);
rule(
  'a former member with such a file founds a new ensemble',
  (it) => it.isDeliberate && it.voters.includes('1:2:3'),
  'found with a vote',
);
rule(
  'a member never runs standalone by accident',
  (it) => it.isStandalone && !it.isDeliberate && it.knowsOthers,
  'refuse',
);
rule(
  'a new disk with myid and an empty dynamic file is refused',
  (it) => it.lines === '' && it.isDynamic && it.isBlank && it.hasMyId && !it.hasBootstrapMarker,
  'refuse',
);
rule(
  'a standalone server keeps its data with any file of its own',
  (it) =>
    it.isStandalone && it.hasVote && !it.isRestoredOrRecovered && !it.knowsOthers && !it.successor,
  'join with a vote',
);
rule(
  'a superseded member never votes',
  (it) => it.lines !== '' && it.successor !== null,
  'wait',
  'refuse',
);
rule(
  'an intact member keeps its vote',
  (it) => !it.isStandalone && it.hasVote && !it.successor && (it.reconfigEnabled || !it.members),
  'join with a vote',
);
rule(
  'stored members cannot be switched off',
  (it) =>
    it.lines !== '' &&
    it.lines !== LINES.three &&
    !it.reconfigEnabled &&
    it.members === MEMBERS.three,
  'refuse',
);
rule(
  'a member that lost data gets no vote from an outdated file',
  (it) =>
    !it.isDeliberate &&
    it.knowsOthers &&
    it.hasTransactions &&
    !it.hasVote &&
    !it.hasBootstrapMarker,
  'join',
  'wait',
  'refuse',
);
rule(
  'nothing is founded against db.autocreate=false',
  (it) =>
    it.lines !== '' &&
    !it.autocreate &&
    !it.hasBootstrapMarker &&
    !it.hasVote &&
    !it.hasTransactions,
  'join',
  'wait',
  'refuse',
);
rule(
  'the only voter waits for the bootstrap marker with db.autocreate=false',
  (it) =>
    it.isOnlyVoter && !it.isStandalone && it.isBlank && !it.autocreate && !it.hasBootstrapMarker,
  'wait',
);
rule(
  'the only voter otherwise founds an ensemble',
  (it) => it.isOnlyVoter && it.isBlank && (it.autocreate || it.hasBootstrapMarker),
  'found with a vote',
);
rule(
  'the only voter grants itself a lost vote',
  (it) => it.isOnlyVoter && it.hasTransactions && !it.knowsOthers && !it.members && !it.successor,
  'join with a vote',
);
rule(
  'a new voter may take part in a first start',
  (it) => it.lines === LINES.three && it.isBlank && it.autocreate && !it.hasBootstrapMarker,
  'found',
);
rule(
  'the bootstrap marker grants a vote',
  (it) => it.lines === LINES.three && it.hasBootstrapMarker && !it.members && !it.successor,
  'found with a vote',
  'join with a vote',
);
rule(
  'a reconfigured ensemble is never founded again',
  (it) => !it.isStandalone && it.reconfigEnabled && !!it.members?.committed && !it.successor,
  'join',
  'join with a vote',
);
rule(
  'a restored member that has not served yet is refused with an empty dynamic file',
  (it) =>
    it.lines === '' &&
    it.isDynamic &&
    it.isRestoredOrRecovered &&
    it.hasMyId &&
    !it.hasBootstrapMarker,
  'refuse',
);
