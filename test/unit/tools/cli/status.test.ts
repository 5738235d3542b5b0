/**
 * `picket status`: response decoding and text output. Querying servers is tested in
 * test/integration/cli/status.slow.ts.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseSrvr } from '../../../../node/client/session/srvr-response.ts';
import { formatAge } from '../../../../node/core/boards/board-format.ts';
import type { BoardView } from '../../../../node/core/boards/board-report.ts';
import { LAGGING } from '../../../../node/core/zab/leader/catch-up.ts';
import type { BrdsResponse } from '../../../../node/server/admin/words/boards.ts';
import { decodeBoards } from '../../../../node/server/admin/words/boards-response.ts';
import { assess } from '../../../../node/server/ensemble/ensemble-status.ts';
import { judge } from '../../../../node/server/ensemble/health/verdict.ts';
import { srvrStatusLines, statusLines } from '../../../../node/tools/cli/status/status-text.ts';
import { board, brds, ensemble } from '../../../helpers/boards/board-views.ts';

const MINUTE_MS = 60_000;

type Overrides = Partial<BoardView> & { forMs?: number };

function boardStatus(sid: number, { forMs, ...overrides }: Overrides = {}): BoardView {
  const sinceMs = forMs === undefined ? null : status({ boards: [] }).timeMs - forMs;
  return board(sid, { host: `board${sid}.local`, sinceMs, ...overrides });
}

function status(overrides: Partial<BrdsResponse> = {}): BrdsResponse {
  const boards = [boardStatus(1), boardStatus(2, { role: 'leading' }), boardStatus(3)];
  return brds(ensemble({ boards }), overrides);
}

function render(view: BrdsResponse, askedSid: number, showsHardware = false): string[] {
  const assessment = assess(view, new Map(), view.timeMs);
  return statusLines(assessment.status, judge(assessment), askedSid, showsHardware);
}

const NO_READINGS = { health: null, celsius: null, card: null, behind: null } as const;

describe('picket status output', () => {
  it('warns about different voter lists, and shows which voters a server waits for', () => {
    const others = [{ sid: 3, voters: '1:2' }];
    const voters = { own: '1:2:3', others, remembered: ['1:2:3:4:5'] };
    const serving = render(status({ voters }), 1).join(' ');
    assert.match(serving, /files differ: the voters are .*1, 2 on server 3/);
    assert.doesNotMatch(serving, /last served/);
    const boards = [boardStatus(1, { role: 'looking' }), boardStatus(2), boardStatus(3)];
    const looking = render(status({ voters, boards, leaderSid: null }), 1).join(' ');
    assert.match(
      looking,
      /^Unhealthy\. This server has no leader, and the voters in its zoo.cfg differ/,
    );
    assert.match(
      looking,
      /server 1 last served with the voters 1, 2, 3, 4, 5, and it needs a majority/,
    );
  });

  it('keeps a help command on one line, and loses no word of one that is too long', () => {
    const assessment = assess(status(), new Map(), status().timeMs);
    const wrap = (text: string): string[] =>
      statusLines(assessment.status, { ...judge(assessment), text }, 1);
    const command = 'npx picket help operate/recovery#replacing-a-disk';
    for (let length = 1; length < 80; length++) {
      const lines = wrap(`${'x'.repeat(length)} see ${command}`);
      assert.ok(lines.join('\n').includes(command), lines.join('\n'));
    }
    const long = `node /${'x'.repeat(70)} help operate/recovery`;
    assert.ok(wrap(long).join(' ').includes(long));
  });

  it('is degraded while an observer is too far behind', () => {
    const observer = board(4, { role: 'observing', isObserver: true, catchUp: LAGGING });
    const boards = [board(1), board(2, { role: 'leading' }), board(3), observer];
    assert.match(
      render(status({ boards }), 1).join(' '),
      /^Degraded.* observing .* too far behind/,
    );
  });

  it('does not warn about a server that waits to be added', () => {
    const notes = (askedSid: number, own: string, others: Record<number, string>): string => {
      const lists = Object.entries(others).map(([sid, voters]) => ({ sid: Number(sid), voters }));
      const voters = { own, others: lists, remembered: [] };
      const reconfigurable = { quorumPort: 1, electionPort: 2 };
      const overrides = { askedSid, voters, leaderSid: 1, reconfigurable };
      return render(status(overrides), askedSid).join(' ');
    };
    const atMember = notes(2, '1:2:3', { 3: '1:2', 4: '1:2:3:4' });
    const atNewcomer = notes(4, '1:2:3:4', { 1: '1:2:3', 2: '1:2:3' });
    for (const text of [atMember, atNewcomer])
      assert.match(text, /Note: server 4 is not a member yet/);
    assert.match(atMember, /Error: .* 1, 2 on server 3/);
    assert.doesNotMatch(atNewcomer, /Warning|Error/);
  });

  it('is a headline and a table for a healthy ensemble', () => {
    assert.deepEqual(render(status(), 1), [
      'Healthy. Leader: server 2. Tolerates 1 failure.',
      '',
      'server  host          role       health   temp   lag  disk',
      '1       board1.local  following  healthy  51 °C  0    mmcblk0, 3 % used',
      '2       board2.local  leading    healthy  52 °C  0    mmcblk0, 3 % used',
      '3       board3.local  following  healthy  53 °C  0    mmcblk0, 3 % used',
    ]);
  });

  it('states the fault tolerance in the headline only if it is known', () => {
    const headline = (mayFail: number | null) => render(status({ mayFail, hasGroups: true }), 1)[0];
    assert.equal(headline(null), 'Healthy. Leader: server 2.');
    assert.equal(headline(2), 'Healthy. Leader: server 2. Tolerates 2 failures.');
  });

  it('includes hardware details on request', () => {
    const facts = { model: 'Raspberry Pi 5', disk: `/ 58 GB (29 free)${', /data'.repeat(12)}` };
    const boards = [
      boardStatus(1, { facts }),
      boardStatus(2, { role: 'leading' }),
      boardStatus(3, { ...NO_READINGS }),
    ];
    const ensembleStatus = status({
      boards: boards.map((it, i) => (i < 2 ? it : { ...it, role: 'offline' })),
    });
    const lines = render(ensembleStatus, 1, true);
    assert.deepEqual(
      lines.filter((line) => line.startsWith('        ')),
      [
        '        Raspberry Pi 5',
        '        / 58 GB (29 free), /data, /data, /data, /data, /data, /data, /data,',
        '        /data, /data, /data, /data, /data',
        '        no hardware details: no host agent is running on this board',
      ],
    );
    assert.equal(render(ensembleStatus, 1).length, lines.length - 4);
  });

  it('shows why and for how long a board is unhealthy, followed by notes', () => {
    const reason =
      'the processor was at 86 °C, over its limit of 80 °C, and it is this board that…';
    const boards = [
      boardStatus(1, {
        health: 'degraded',
        reason,
        forMs: 12 * MINUTE_MS,
        celsius: 86.4,
        behind: 7,
      }),
      boardStatus(2, { role: 'leading' }),
      boardStatus(3, {
        ...NO_READINGS,
        role: 'offline',
        health: 'failed',
        reason: 'no power',
        forMs: 9000,
      }),
      boardStatus(4, { ...NO_READINGS, role: 'offline', forMs: 50 * 60 * MINUTE_MS }),
      boardStatus(5, { ...NO_READINGS, role: 'observing', isObserver: true }),
    ];
    const remedy = 'move server 2 to power=c';
    const domains = { lethal: [{ domain: 'power=a', sids: [1, 2], remedy }], shared: ['site=x'] };
    const lines = render(status({ askedSid: 2, mayFail: 0, boards, domains }), 1);
    assert.deepEqual(lines.slice(0, 20), [
      'Degraded. Leader: server 2. Tolerates no failures.',
      '',
      'server  host          role       health    temp   lag  disk',
      '1       board1.local  following  degraded  86 °C  7    mmcblk0, 3 % used',
      '        the processor was at 86 °C, over its limit of 80 °C, and it is this',
      '        board that… (for 12 min)',
      '2       board2.local  leading    healthy   52 °C  0    mmcblk0, 3 % used',
      '3       board3.local  offline    failed    –      –    –',
      '        stopped 9 s ago: no power',
      '4       board4.local  offline    –         –      –    –',
      '        unreachable for 2 days',
      '5       board5.local  observing  unknown   –      –    –',
      '',
      'The queried server 1 has no leader; this view is from server 2.',
      'The health of server 5 is unknown: Apache ZooKeeper does not report it.',
      '',
      'Error: server 3 (board3.local) is offline.',
      '  Remedy: check its power and network, and run there:',
      '    sudo picket doctor',
      '  if its card is dead, see picket help operate/recovery#replacing-a-disk.',
    ]);
    assert.match(
      lines.join(' '),
      /Warning: if power=a fails.* to power=c.*Note: all voters are in/,
    );
  });

  it('fits in 80 columns, even with long names', () => {
    const host = 'a-board-with-a-long-name.in-some-domain.example.org';
    const boards = [1, 2, 3].map((sid) =>
      boardStatus(sid, { host, role: null, reason: 'x'.repeat(200) }),
    );
    const lines = render(status({ boards: boards.map((it) => ({ ...it, health: null })) }), 1);
    assert.deepEqual(
      lines.filter((line) => line.length > 80),
      [],
    );
    assert.match(lines.join('\n'), /^1 {7}a-board-with-a-long-na… {2}unknown {2}unknown/m);
    assert.equal(lines.join('').split('x').length - 1 >= 600, true, 'reasons are not truncated');
  });

  for (const [roles, outlook] of [
    ['looking offline offline', '1 of 3 voters is online; a quorum needs 1 more.'],
    ['looking offline offline offline waiting', '1 of 5 voters is online; a quorum needs 2 more.'],
    ['looking looking offline', '2 of 3 voters are online and electing a leader.'],
  ] as const) {
    it(`explains what an election needs when there is no leader: ${roles}`, () => {
      const boards = roles.split(' ').map((role, i) => {
        return boardStatus(i + 1, { role: role as BoardView['role'] });
      });
      const noLeader = { leaderSid: null, mayFail: null } as const;
      const text = (overrides = {}): string => {
        const lines = render(status({ ...noLeader, boards, ...overrides }), 1);
        return lines.slice(0, lines.indexOf('')).join(' ');
      };
      assert.equal(text(), `Unhealthy. No leader, so writes are unavailable. ${outlook}`);
      assert.match(text({ hasGroups: true }), /voters (?:is|are) online\.$/);
    });
  }

  it('formats durations in readable units', () => {
    const texts = [999, 59_999, 60_000, 3_599_999, 47 * 3_600_000, 48 * 3_600_000].map(formatAge);
    assert.deepEqual(texts, ['0 s', '59 s', '1 min', '59 min', '47 h', '2 days']);
  });
});

describe('decodeBoards', () => {
  const encode = (value: unknown): string => `${JSON.stringify(value)}\n`;

  it("decodes a server's response", () => {
    const response = brds(ensemble());
    assert.deepEqual(decodeBoards(encode(response)), response);
  });

  it('maps unknown values from a later version to null', () => {
    const futureBoard = {
      ...board(1),
      role: 'dreaming',
      health: 'happy',
      celsius: 'warm',
      overrides: [1],
    };
    const view = {
      ...brds(ensemble()),
      boards: [futureBoard],
      hasGroups: undefined,
      domains: 5,
    };
    const decoded = decodeBoards(encode(view));
    assert.deepEqual(decoded?.boards, [board(1, { role: null, health: null, celsius: null })]);
    assert.equal(decoded?.hasGroups, true);
    assert.deepEqual(decoded?.domains, { lethal: [], shared: [] });
  });

  it('keeps a response whose required parts have values from a later version', () => {
    const { site, data, ...rest } = brds(ensemble());
    const later = { site: { ...site, installation: 'snap' }, data: { ...data, state: 'moving' } };
    const unknown = { mqtt: { state: 'dreaming' }, weather: 'fine' };
    assert.deepEqual(decodeBoards(encode({ ...rest, ...later, ...unknown })), {
      ...rest,
      site,
      data: { ...data, state: null },
    });
  });

  it('rejects a response without a part that every supported version sends', () => {
    for (const name of [
      'voters',
      'site',
      'tree',
      'journal',
      'data',
      'settings',
      'fingerprints',
      'lines',
    ])
      assert.equal(decodeBoards(encode({ ...brds(ensemble()), [name]: undefined })), null, name);
  });

  it('limits the length of texts and lists', () => {
    const long = 'x'.repeat(2000);
    const view = brds(ensemble(), { version: long, refusals: Array(300).fill(long) });
    const { version, refusals = [] } = decodeBoards(encode(view)) ?? assert.fail();
    assert.deepEqual([version.length, refusals.length, refusals[0]?.length], [300, 256, 1000]);
  });

  it('replaces control characters and discards invalid numbers', () => {
    const controlText = 'a\u001b[2J\u009b1m\u202eb\u2028\n';
    const invalidNumbers: Partial<Record<keyof BoardView, unknown>> = {
      clientPort: 2181.5,
      behind: -1,
    };
    const texts = {
      reason: controlText,
      card: controlText,
      host: controlText,
      facts: { model: controlText },
    };
    const first = { ...board(1, texts), ...invalidNumbers };
    const domains = {
      lethal: [{ domain: controlText, sids: [1, 999], remedy: controlText }],
      shared: [controlText],
    };
    const view = { ...brds(ensemble()), version: controlText, boards: [first], domains };
    const decoded = decodeBoards(encode(view));
    assert.ok(decoded !== null);
    const sanitized = 'a?[2J?1m?b??';
    const [{ reason, card, host, facts, clientPort, behind } = board(9)] = decoded.boards;
    assert.deepEqual(
      [reason, card, host, facts],
      [sanitized, sanitized, sanitized, { model: sanitized }],
    );
    assert.deepEqual([clientPort, behind], [null, null]);
    const lethal = [{ domain: sanitized, sids: [1], remedy: sanitized }];
    assert.deepEqual(
      [decoded.version, decoded.domains],
      [sanitized, { lethal, shared: [sanitized] }],
    );
  });

  for (const [description, text] of [
    ['nothing', ''],
    ['not JSON', 'This ZooKeeper instance is not currently serving requests\n'],
    ['a truncated response', encode(brds(ensemble())).slice(0, 200)],
    ['a list', '[]'],
    ['null', 'null'],
    ['no boards', encode({ ...brds(ensemble()), boards: [] })],
    ['boards without the queried server', encode(brds(ensemble({ askedSid: 9 })))],
    ['a board without a host', encode(brds(ensemble({ boards: [board(1, { host: '' })] })))],
  ] as const) {
    it(`rejects invalid input: ${description}`, () => assert.equal(decodeBoards(text), null));
  }
});

describe('a server without brds', () => {
  for (const [first, text] of [
    ['Zookeeper version: 3.9.5-picket-1.2.3, built on 2026', /^h:1 runs Picket 1\.2\.3\.$/],
    ['Zookeeper version: 3.8.0-abc, built', /^h:1 runs Apache ZooKeeper 3\.8\.0\.$/],
    [
      'This ZooKeeper instance is not currently serving requests',
      /runs Apache.* or another version of P/,
    ],
    ['srvr is not executed because it is not in the whitelist.', /add srvr to its 4lw\.comm/],
  ] as const) {
    it(`is identified by its srvr response: ${first.slice(0, 40)}`, () => {
      const lines = [first, 'Mode: follower'];
      assert.notEqual(parseSrvr(lines.join('\n')).kind, 'unknown');
      assert.match(srvrStatusLines('h:1', lines)[0] ?? '', text);
    });
  }

  it('is distinguished from other programs', () => {
    assert.equal(parseSrvr('HTTP/1.1 400 Bad Request').kind, 'unknown');
    assert.equal(parseSrvr('').kind, 'unknown');
  });
});
