/** The `brds` command and the board gauges. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import type { EnsembleView } from '../../../../node/core/boards/board-report.ts';
import type { ServerView } from '../../../../node/server/admin/view/view-types.ts';
import { boardsView as viewFor } from '../../../../node/server/admin/words/boards.ts';
import {
  fourLetterWhitelist,
  runFourLetterWord,
} from '../../../../node/server/admin/words/four-letter.ts';
import { parseMntr } from '../../../helpers/admin/four-letter.ts';
import { LEADER, RecordingControl } from '../../../helpers/admin/server-view.ts';
import { board, boardsView, ensemble } from '../../../helpers/boards/board-views.ts';

const MEMBERS = { own: '1:2:3', differingLists: new Map([[2, '1:2']]), remembered: ['1:2:3'] };

function runWord(word: string, view: ServerView, allowed: readonly string[] = []): string {
  const whitelist = fourLetterWhitelist(allowed);
  const server = { view: () => view, control: new RecordingControl(), whitelist };
  const text = runFourLetterWord(word, new Uint8Array(0), server);
  assert.ok(typeof text === 'string');
  return text;
}

describe('brds', () => {
  it('is one line of JSON with the ensemble view, the version and the time', () => {
    const text = runWord('brds', { ...LEADER, version: 'v', boards: boardsView(ensemble()) });
    assert.match(text, /^\{.*\}\n$/);
    const settings = { settings: LEADER.sharedSettings, fingerprints: {}, lines: {} };
    assert.deepEqual(JSON.parse(text), { version: 'v', ...boardsView(ensemble()), ...settings });
  });

  it('works without a leader and regardless of the whitelist', () => {
    const boards = boardsView(ensemble({ leaderSid: null, mayFail: null }));
    const text = runWord('brds', { ...LEADER, isServing: false, boards }, ['ruok']);
    assert.equal(JSON.parse(text).leaderSid, null);
  });

  it('includes the configured groups and failure domains', () => {
    const readText = (file: string): string | undefined => (file === '/d/myid' ? '1' : undefined);
    const load = (more: string) => {
      const servers = [1, 2, 3].map((sid) => `server.${sid}=h${sid}:1:2\n`).join('');
      const text = `dataDir=/d\nclientPort=2181\n${servers}${more}`;
      return loadConfig(text, { file: 'zoo.cfg', readText, hostNames: [] }).config;
    };
    const domains = 'picket.domain.1=power=a\npicket.domain.2=power=a\npicket.domain.3=power=b\n';
    const plain = viewFor(load(domains), ensemble(), MEMBERS, false, 5);
    assert.deepEqual([plain.timeMs, plain.hasGroups, plain.hasVote], [5, false, false]);
    assert.deepEqual(plain.voters.others, [{ sid: 2, voters: '1:2' }]);
    assert.deepEqual(
      plain.domains.lethal.map(({ domain }) => domain),
      ['power=a'],
    );
    const grouped = viewFor(load('group.1=1:2:3\n'), ensemble(), MEMBERS, true, 5);
    assert.deepEqual([grouped.hasGroups, grouped.domains.lethal], [true, []]);
  });
});

describe('the board gauges', () => {
  const gauges = (view: EnsembleView): (string | undefined)[] => {
    const values = parseMntr(runWord('mntr', { ...LEADER, boards: boardsView(view) }, ['*']));
    return ['zk_board_health', 'zk_boards_that_may_fail'].map((name) => values.get(name));
  };

  it('report whether there is a leader, and on the leader the missing members', () => {
    const roles = ['observing', 'leading', 'following', 'offline', 'looking', 'waiting'] as const;
    const boards = [...roles.map((role, index) => board(index + 1, { role })), board(7)];
    const reported = [{ askedSid: 2 }, {}, { leaderSid: null }].map((overrides) => {
      const view = boardsView(ensemble({ boards, ...overrides }));
      const values = parseMntr(runWord('mntr', { ...LEADER, boards: view }, ['*']));
      return [values.get('zk_has_leader'), values.get('zk_boards_missing')];
    });
    assert.deepEqual(reported, [
      ['1', '3'],
      ['1', undefined],
      ['0', undefined],
    ]);
  });

  it('report the health of this board', () => {
    const healths = (['sound', 'degraded', 'failed', null] as const).map((health) => {
      const boards = [board(1, { health }), board(2, { health: 'failed' })];
      return gauges(ensemble({ boards }))[0];
    });
    assert.deepEqual(healths, ['0', '1', '2', undefined]);
  });

  it('report the failure tolerance on the leader only', () => {
    assert.deepEqual(gauges(ensemble({ askedSid: 2, mayFail: 0 })), ['0', '0']);
    assert.deepEqual(gauges(ensemble()), ['0', undefined]);
    assert.deepEqual(gauges(ensemble({ leaderSid: null, mayFail: null })), ['0', undefined]);
  });
});
