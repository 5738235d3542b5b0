/** The steps of `picket members add`, `remove`, `promote` and `replace`, and what they refuse. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServerSpec } from '../../../../node/core/zab/membership/server-line.ts';
import {
  type Change,
  findRisks,
  planChange,
} from '../../../../node/tools/management/members/change-plan.ts';

function server(sid: number, role: ServerSpec['role'] = 'participant'): ServerSpec {
  return { sid, host: `h${sid}`, quorumPort: 1, electionPort: 2, role };
}

const THREE = [1, 2, 3].map((sid) => server(sid));
const MOVED = { ...server(3), host: 'new' };
const DOMAINS = new Map(
  ['a', 'b', 'c', 'a'].map((power, index) => [index + 1, new Map([['power', power]])]),
);

/** The steps, each with the server that it waits for, and then the risks. */
function plan(change: Change, { servers = THREE, down = -1, domains = new Map() } = {}): string[] {
  const current = { servers, groups: new Map(), weights: new Map(), configVersion: 0 };
  const online = new Set(servers.map(({ sid }) => sid).filter((sid) => sid !== down));
  const steps = planChange(current, online, change);
  return [
    ...steps.map(({ summary, awaited }) => (awaited ? `${summary} after ${awaited.sid}` : summary)),
    ...findRisks(current, online, steps, domains).map((risk) => risk.split(/[,:]/)[0] ?? ''),
  ];
}

test('a live server is replaced by adding first, and a dead one by removing first', () => {
  const change = { leaving: 3, joining: server(4) };
  assert.deepEqual(plan(change), ['added server 4 after 4', 'removed server 3']);
  assert.deepEqual(plan(change, { down: 3 }), [
    'removed server 3 after 4',
    'added server 4 after 4',
  ]);
});

test('an address or a role changes in one step', () => {
  assert.deepEqual(plan({ leaving: 3, joining: MOVED }, { down: 3 }), [
    'changed the address of server 3',
  ]);
  assert.deepEqual(plan({ leaving: 3, joining: server(3, 'observer') }, { down: 3 }), [
    'made server 3 an observer',
  ]);
  const servers = [...THREE, server(4, 'observer')];
  assert.deepEqual(plan({ leaving: 4, joining: server(4) }, { servers }), [
    'promoted server 4 after 4',
  ]);
});

test('losing the last tolerated failure is a risk', () => {
  assert.deepEqual(plan({ leaving: 3 }), [
    'removed server 3',
    'the ensemble would tolerate no failure',
  ]);
  assert.deepEqual(plan({ leaving: 3 }, { down: 3 }), ['removed server 3']);
});

test('a new critical failure domain is a risk', () => {
  assert.deepEqual(plan({ leaving: 1, joining: server(4) }, { domains: DOMAINS }).slice(2), []);
  assert.match(
    plan({ leaving: 3, joining: server(4) }, { domains: DOMAINS })[2] ?? '',
    /^if .*a fails$/,
  );
});

test('an observer that the new quorum needs becomes a follower first', () => {
  const observer = server(4, 'observer');
  assert.deepEqual(plan({ promoted: 4 }, { servers: [...THREE, observer] }), [
    'promoted server 4 after 4',
  ]);
  assert.deepEqual(plan({ promoted: 4 }, { servers: [server(1), observer] }), [
    'removed server 4 after 4',
    'promoted server 4 after 4',
  ]);
});

test('a change that makes no sense is refused', () => {
  assert.throws(() => plan({ leaving: 9 }), /not a member; the members are 1, 2, 3/);
  assert.throws(() => plan({ joining: MOVED }), /member already/);
  assert.throws(() => plan({ leaving: 1 }, { servers: [server(1)] }), /only voter/);
  assert.throws(
    () => plan({ leaving: 3, joining: server(3) }, { down: 3 }),
    /already has this line/,
  );
  for (const host of ['localhost', '127.0.1.1', '0.0.0.0'])
    assert.throws(() => plan({ joining: { ...server(4), host } }), /use (the|its) host name/);
});

test('a newcomer may have the address only of the stopped server that it replaces', () => {
  const joining = { ...server(3), sid: 4 };
  assert.throws(() => plan({ joining }), /3 already uses port 1 on h3; check the line of server 4/);
  assert.throws(() => plan({ leaving: 3, joining }), /already uses port 1 on h3; stop it first/);
  assert.equal(plan({ leaving: 3, joining }, { down: 3 }).length, 2);
  assert.equal(plan({ joining: { ...joining, quorumPort: 3, electionPort: 4 } }).length, 1);
});

test('a fourth voter beside a dead one is a risk', () => {
  const servers = [...THREE, server(4, 'observer')];
  assert.equal(plan({ promoted: 4 }, { servers, down: 3 }).at(-1), 'server 3 is offline');
  assert.equal(plan({ joining: server(4) }, { down: 3 }).at(-1), 'server 3 is offline');
  assert.equal(plan({ joining: server(5) }, { servers: [...THREE, server(4)], down: 3 }).length, 1);
  assert.deepEqual(plan({ promoted: 4 }, { servers: servers.toSpliced(2, 1) }), [
    'promoted server 4 after 4',
  ]);
});

test('a repeated command takes the steps that are left', () => {
  const repeat = (sids: number[]) =>
    plan({ leaving: 3, joining: server(4) }, { servers: sids.map((sid) => server(sid)) });
  assert.deepEqual(repeat([1, 2, 3, 4]), ['removed server 3 after 4']);
  assert.deepEqual(repeat([1, 2]), ['added server 4 after 4']);
  assert.deepEqual(repeat([1, 2, 4]), []);
  assert.deepEqual(plan({ promoted: 2 }), []);
  assert.deepEqual(plan({ joining: server(2) }), []);
  assert.throws(() => plan({ leaving: 1, joining: MOVED }), /use another id$/);
  assert.throws(() => plan({ leaving: 9, joining: server(4) }), /picket members add$/);
  assert.throws(() => plan({ promoted: 4 }), /picket members add$/);
});
