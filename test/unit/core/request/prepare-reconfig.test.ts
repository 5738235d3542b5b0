/** The checks of `reconfig` and their order, which clients see in the error code. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { Preparer } from '../../../../node/core/request/prepare.ts';
import type { PrepareContext, ReconfigState } from '../../../../node/core/request/prepare-scope.ts';
import type { ReconfigRequest } from '../../../../node/core/request/requests.ts';
import { DataTree } from '../../../../node/core/tree/data-tree.ts';
import { parseConfiguration } from '../../../../node/core/zab/membership/parse-membership.ts';
import { header } from '../../../helpers/tree/tree-driver.ts';

const LINES = [1, 2, 3].map((sid) => `server.${sid}=h${sid}:1:2:participant;0.0.0.0:3`);
const [ONE = '', TWO = '', THREE = ''] = LINES;
const FOUR = 'server.4=h4:1:2:observer;h4:3';
const TWO_ADDRESSES = 'server.4=h4:1:2|[fd00::4]:1:2:observer;h4:3';
const GROUPS = ['group.1=1:2:3', 'weight.1=1', 'weight.2=2', 'weight.3=1'];

interface Situation {
  readonly lines?: readonly string[];
  readonly isStandalone?: boolean;
  readonly isPending?: boolean;
  readonly isSynced?: boolean;
  readonly staticVoter?: number;
  readonly votersMin?: number;
  readonly allowsMultipleAddresses?: boolean;
  readonly onRefused?: (reason: string) => void;
  readonly context?: Partial<PrepareContext>;
}

/** Returns a function that gives a request's error code, or the lines of its configuration. */
function setUp(situation: Situation = {}) {
  const { lines = LINES, votersMin = 2, allowsMultipleAddresses = false } = situation;
  const committed = parseConfiguration([...lines, 'version=0'].join('\n'));
  assert.ok(committed !== null);
  const state: ReconfigState = {
    configurations: {
      committed,
      pending: situation.isPending ? committed : null,
      visibleVersion: 2 ** 32,
    },
    isQuorumSynced: () => situation.isSynced ?? true,
    findVoterWithoutReconfig: () => situation.staticVoter,
  };
  const reconfig = {
    state: situation.isStandalone ? null : state,
    votersMin,
    allowsMultipleAddresses,
    onRefused: situation.onRefused ?? (() => undefined),
  };
  const preparer = new Preparer(new DataTree(), { skipAcl: false, reconfig });
  let zxid = 0x2_0000_0000;
  return (fields: Partial<ReconfigRequest>): number | string[] => {
    zxid += 1;
    const names = { joiningServers: null, leavingServers: null, newMembers: null };
    const request = { type: OpCode.reconfig, ...names, configVersion: -1, ...fields };
    const context = {
      ...header(zxid),
      ids: [{ scheme: 'super', id: '' }],
      sessionError: ErrorCode.ok,
      ...situation.context,
    };
    const txn = preparer.prepare(request, context);
    if (txn.type === OpCode.error) return txn.err;
    assert.equal(txn.type, OpCode.reconfig);
    const result = Buffer.from('data' in txn ? (txn.data ?? []) : [])
      .toString()
      .split('\n');
    assert.equal(result.pop(), `version=${zxid.toString(16)}`);
    return result;
  };
}

test('each check hides all later ones', () => {
  const faults: readonly (readonly [ErrorCode, Situation, Partial<ReconfigRequest>])[] = [
    [
      ErrorCode.sessionExpired,
      { context: { sessionError: ErrorCode.sessionExpired, ids: [] } },
      {},
    ],
    [ErrorCode.unimplemented, { isStandalone: true }, {}],
    [ErrorCode.reconfigInProgress, { isPending: true }, {}],
    [ErrorCode.badVersion, {}, { configVersion: 7 }],
    [ErrorCode.badArguments, {}, { joiningServers: 'server.4' }],
    [ErrorCode.newConfigNoQuorum, { isSynced: false }, {}],
    [ErrorCode.noAuth, { context: { ids: [] } }, {}],
    [ErrorCode.badArguments, { staticVoter: 2 }, {}],
  ];
  for (const [index, [expected]] of faults.entries()) {
    const remaining = faults.slice(index).toReversed();
    const situation = Object.assign({}, ...remaining.map(([, it]) => it));
    assert.equal(setUp(situation)(Object.assign({}, ...remaining.map(([, , it]) => it))), expected);
  }
});

test('a second request fails even before Zab has the first', () => {
  const prepare = setUp();
  assert.deepEqual([prepare({}), prepare({})], [LINES, ErrorCode.reconfigInProgress]);
});

const CASES: readonly (readonly [
  string,
  Partial<ReconfigRequest>,
  number | string[],
  Situation?,
])[] = [
  ['the version that ZooKeeper servers show', { configVersion: 2 ** 32 }, LINES],
  ['a joiner', { joiningServers: ` ${FOUR} ,` }, [...LINES, FOUR]],
  ['an unknown leaver', { leavingServers: '9' }, LINES],
  ['leavers before joiners', { leavingServers: '3,2', joiningServers: TWO }, [ONE, TWO]],
  [
    'a joiner that replaces a line',
    { joiningServers: 'server.3=[::2]:4:5;6' },
    [ONE, TWO, 'server.3=[::2]:4:5:participant;0.0.0.0:6'],
  ],
  [
    'bulk before incremental',
    { newMembers: `${THREE},${ONE}\nversion=9`, leavingServers: 'x' },
    [ONE, THREE],
  ],
  [
    'bulk without client ports',
    { newMembers: 'server.1=a:1:2,server.2 : b:1:2' },
    ['server.1=a:1:2:participant', 'server.2=b:1:2:participant'],
  ],
  [
    'bulk with groups',
    { newMembers: [...LINES, 'group.1=1:2:3', 'weight.2=2'].join() },
    [...LINES, ...GROUPS],
  ],
  ['one voter without standalone mode', { leavingServers: '2,3' }, [ONE], { votersMin: 1 }],
  ['one voter', { leavingServers: '2,3' }, ErrorCode.badArguments],
  ['an empty list', { newMembers: '' }, ErrorCode.badArguments],
  ['a list of observers', { newMembers: FOUR }, ErrorCode.marshallingError],
  ['a leaver that is no number', { leavingServers: 'two' }, ErrorCode.marshallingError],
  ['a joiner without a client port', { joiningServers: 'server.4=h4:1:2' }, ErrorCode.badArguments],
  [
    "a joiner at another server's address",
    { joiningServers: 'server.4=H1:1:5;6' },
    ErrorCode.badArguments,
  ],
  [
    'an address that a later joiner gives up',
    { joiningServers: 'server.1=h2:1:2;3,server.2=h1:1:2;3' },
    ErrorCode.badArguments,
  ],
  ['a port above 65535', { joiningServers: 'server.4=h4:1:70000;3' }, ErrorCode.marshallingError],
  ['two addresses', { joiningServers: TWO_ADDRESSES }, ErrorCode.badArguments],
  [
    'two addresses and multiAddress.enabled',
    { joiningServers: TWO_ADDRESSES },
    [...LINES, TWO_ADDRESSES],
    { allowsMultipleAddresses: true },
  ],
  ['a first secure client port', { joiningServers: `${FOUR};h4:4` }, ErrorCode.badArguments],
  [
    'a second secure client port',
    { joiningServers: `${FOUR};h4:4` },
    [ONE, `${TWO};h2:4`, `${FOUR};h4:4`],
    { lines: [ONE, `${TWO};h2:4`] },
  ],
  ['a request that is too long', { leavingServers: '9,'.repeat(9000) }, ErrorCode.badArguments],
  [
    'a list that would become too long',
    { joiningServers: FOUR },
    ErrorCode.badArguments,
    { lines: Array.from({ length: 80 }, (_, i) => `server.${i}=${'h'.repeat(200)}${i}:1:2`) },
  ],
  ['a version that is no number', { newMembers: `${LINES},version=x` }, ErrorCode.marshallingError],
  [
    'a stranger in two groups',
    { newMembers: `${LINES},group.1=1:2:9,group.2=3:9` },
    ErrorCode.badArguments,
  ],
  ['a shared address in bulk', { newMembers: `${ONE},server.2=h1:2:5` }, ErrorCode.badArguments],
  [
    'a line break in a host',
    { joiningServers: 'server.4=h\nweight.1:1:2;3' },
    ErrorCode.badArguments,
  ],
  [
    'an id that no server can have',
    { joiningServers: 'server.256=h4:1:2;3' },
    ErrorCode.badArguments,
  ],
  ['port 0', { joiningServers: 'server.4=h4:0:2;3' }, ErrorCode.badArguments],
  [
    'a negative weight',
    { newMembers: `${LINES},group.1=1:2:3,weight.1=-1` },
    ErrorCode.badArguments,
  ],
  [
    'a malformed line after an id that is too high',
    { joiningServers: 'server.256=h4:1:2;3,server.x=h5:1:2;3' },
    ErrorCode.marshallingError,
  ],
  ['another key', { newMembers: `${LINES},tickTime=1` }, ErrorCode.badArguments],
  ['a voter outside the groups', { newMembers: `${LINES},group.1=1:2` }, ErrorCode.badArguments],
  [
    'no weight at all',
    { newMembers: `${ONE},${TWO},group.1=1:2,weight.1=0,weight.2=0` },
    ErrorCode.badArguments,
  ],
  ['an incremental change of groups', {}, ErrorCode.badArguments, { lines: [...LINES, ...GROUPS] }],
  ['a voter that could not follow', {}, ErrorCode.badArguments, { staticVoter: 2 }],
];

/** The cases that ZooKeeper accepts and Picket refuses. */
const STRICTER = new Set([
  'a request that is too long',
  'a list that would become too long',
  'a shared address in bulk',
  'a line break in a host',
  'an id that no server can have',
  'port 0',
  'no weight at all',
  'a negative weight',
  'a voter that could not follow',
]);

for (const [name, request, expected, situation] of CASES) {
  test(`reconfig with ${name}`, () => {
    assert.deepEqual(setUp(situation)(request), expected);
    const isValidForZooKeeper = Array.isArray(expected) || STRICTER.has(name);
    const anonymous = setUp({ ...situation, context: { ids: [] } })(request);
    assert.equal(anonymous, isValidForZooKeeper ? ErrorCode.noAuth : expected);
  });
}

test('a client without permission cannot write to the log', () => {
  const reasons: string[] = [];
  const onRefused = (reason: string) => reasons.push(reason);
  setUp({ onRefused, context: { ids: [] } })({ joiningServers: 'x' });
  assert.deepEqual(reasons, []);
  setUp({ onRefused })({ joiningServers: 'x' });
  assert.equal(reasons.length, 1);
});
