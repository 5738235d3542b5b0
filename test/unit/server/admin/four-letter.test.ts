/**
 * Compares four-letter words with output captured from Apache ZooKeeper 3.8 in the same state: a
 * standalone server, and the leader and a follower of three, with one session each.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { describe, it } from 'node:test';
import type { ServerView, SummaryView } from '../../../../node/server/admin/view/view-types.ts';
import { processEnvironment } from '../../../../node/server/admin/words/environment.ts';
import {
  FOUR_LETTER_WORDS,
  fourLetterWhitelist,
  runFourLetterWord,
  unknownWordsWarning,
} from '../../../../node/server/admin/words/four-letter.ts';
import { formatDouble } from '../../../../node/server/admin/words/mntr.ts';
import {
  APACHE_VERSION,
  client,
  FOLLOWER,
  fourLetterConnection,
  LEADER,
  LEADER_SESSION,
  RecordingControl,
  STANDALONE,
} from '../../../helpers/admin/server-view.ts';

type Responses = Readonly<Record<string, string>>;
const FIXTURES = new URL('../../../../../test/fixtures/four-letter/', import.meta.url);
const apache: Readonly<Record<string, Responses>> = JSON.parse(
  fs.readFileSync(new URL('apache-3.8.json', FIXTURES), 'utf8'),
);

function capturedOutput(server: string, word: string): string {
  const text = apache[server]?.[word];
  assert.ok(text !== undefined, `no capture of ${word} from ${server}`);
  return text;
}

const ALL = fourLetterWhitelist(['*']);
const NO_ARGUMENT = new Uint8Array(0);

function runWord(word: string, view: ServerView, whitelist = ALL): string {
  const server = { view: () => view, control: new RecordingControl(), whitelist };
  const text = runFourLetterWord(word, NO_ARGUMENT, server);
  assert.ok(text !== null, `${word} is answered`);
  return typeof text === 'string' ? text : [...text].join('');
}

describe('srvr and stat', () => {
  it('match ZooKeeper exactly on a leader', () => {
    assert.equal(runWord('srvr', LEADER), capturedOutput('leader', 'srvr'));
    const connections = [client(50066, 6, {}), fourLetterConnection(50094)];
    const laterView = { ...LEADER, connections, packetsReceived: 11, packetsSent: 10 };
    assert.equal(runWord('stat', laterView), capturedOutput('leader', 'stat'));
  });

  it('match ZooKeeper exactly on a follower', () => {
    assert.equal(runWord('srvr', FOLLOWER), capturedOutput('follower', 'srvr'));
  });

  it("can be parsed by zktop with Picket's version string", () => {
    const version = '3.9.5-picket-0.1.0, built on 2026-11-24 12:00 UTC';
    const lines = runWord('stat', { ...LEADER, version }).split('\n');
    assert.match(lines[0] ?? '', /.*: (\d+\.\d+\.\d+)-.*/);
    assert.equal(lines[lines.indexOf('Clients:') + LEADER.connections.length + 1], '');
  });

  it('report read-only mode', () => {
    const lines = runWord('srvr', { ...FOLLOWER, mode: 'read-only' }).split('\n');
    assert.equal(lines[1], 'READ-ONLY mode; serving only read-only clients');
    assert.ok(lines.includes('Mode: read-only'));
  });

  it('omit quorum details in read-only mode', () => {
    const view = { ...FOLLOWER, mode: 'read-only' as const };
    assert.match(runWord('conf', view), /\nelectionPort=\d+\nquorumPort=\d+\npeerType=0\n$/);
    const mntr = runWord('mntr', view);
    assert.match(mntr, /^zk_server_state\tread-only$/m);
    assert.doesNotMatch(mntr, /^zk_(peer_state|quorum_size|learners)\t/m);
  });
});

describe('cons', () => {
  it('matches ZooKeeper exactly', () => {
    const session = LEADER_SESSION;
    const established = { session, establishedMs: 1_795_522_666_817 };
    const connections = [client(50066, 6, established), fourLetterConnection(50120)];
    assert.equal(runWord('cons', { ...LEADER, connections }), capturedOutput('leader', 'cons'));
  });

  it('omits lcxid before the first request', () => {
    const session = { ...LEADER_SESSION, lastOp: undefined, lastCxid: -1, lastZxid: -1 };
    const line = runWord('cons', { ...LEADER, connections: [client(1, 0, { session })] });
    assert.match(line, /,lop=NA,est=0,to=10000,lzxid=0xffffffffffffffff,lresp=/);
  });

  it('shows IPv4 as IPv4 and IPv6 in brackets', () => {
    const connections = [
      { ...fourLetterConnection(1), remoteAddress: '::ffff:10.0.0.7' },
      { ...fourLetterConnection(2), remoteAddress: 'fe80::1' },
    ];
    const text = runWord('cons', { ...LEADER, connections });
    assert.match(text, /^ \/10\.0\.0\.7:1\[0\].*\n \/\[fe80::1\]:2\[0\]/);
  });
});

describe('conf', () => {
  it('matches ZooKeeper exactly, in an ensemble and standalone', () => {
    assert.equal(runWord('conf', LEADER), capturedOutput('leader', 'conf'));
    assert.equal(runWord('conf', STANDALONE), capturedOutput('standalone', 'conf'));
  });
});

describe('mntr', () => {
  const quantile = (q: number): number => q * 1000;

  /** Parses only the gauges. Picket's own and the pipeline metrics are tested separately. */
  function parseGauges(text: string): Map<string, string> {
    const lines = text.trimEnd().split('\n');
    const end = lines.findIndex((line) => line.startsWith('zk_proposal_count'));
    const pairs = lines.slice(0, end === -1 ? undefined : end).map((line) => line.split('\t'));
    const common = pairs.filter(([key]) => !key?.startsWith('zk_data_'));
    return new Map(common.map(([key = '', value = '']) => [key, value]));
  }

  it("matches the values and formats of ZooKeeper's gauges on a leader", () => {
    const expected = parseGauges(capturedOutput('leader', 'mntr'));
    const view = { ...LEADER, packetsReceived: 12, packetsSent: 11 };
    const actual = parseGauges(runWord('mntr', view));
    assert.deepEqual([...actual].sort(), [...expected].sort());
    assert.ok(expected.size > 30);
  });

  it("has exactly ZooKeeper's keys on a follower and a standalone server", () => {
    const keys = (text: string): string[] => [...parseGauges(text).keys()].sort();
    assert.deepEqual(keys(runWord('mntr', FOLLOWER)), keys(capturedOutput('follower', 'mntr')));
    const standalone = keys(capturedOutput('standalone', 'mntr'));
    assert.deepEqual(keys(runWord('mntr', STANDALONE)), standalone);
  });

  it('starts with version and state, and ends with counters and summaries', () => {
    const fsyncs: SummaryView = { count: 3, sum: 12.9, min: 0.4, avg: 4.3, max: 9.7, quantile };
    const reads: SummaryView = { count: 2, sum: 9, min: 1, avg: 4.5, max: 8, quantile };
    const metrics = {
      ...LEADER.metrics,
      counters: [['commit_count', 7]] as const,
      summaries: [['fsynctime', fsyncs]] as const,
      detailed: [['readlatency', reads]] as const,
      sets: [['read_per_namespace', [['app', reads]]]] as const,
      detailedSets: [['ack_latency', [['2', fsyncs]]]] as const,
    };
    const lines = runWord('mntr', { ...LEADER, metrics }).split('\n');
    assert.deepEqual(lines.slice(0, 2), [
      `zk_version\t${APACHE_VERSION}`,
      'zk_server_state\tleader',
    ]);
    const at = lines.indexOf('zk_commit_count\t7');
    assert.deepEqual(lines.slice(at + 1), [
      ...['zk_avg_fsynctime\t4.3', 'zk_min_fsynctime\t0', 'zk_max_fsynctime\t9'],
      ...['zk_cnt_fsynctime\t3', 'zk_sum_fsynctime\t12'],
      ...['zk_avg_readlatency\t4.5', 'zk_min_readlatency\t1', 'zk_max_readlatency\t8'],
      ...['zk_cnt_readlatency\t2', 'zk_sum_readlatency\t9', 'zk_p50_readlatency\t500'],
      ...['zk_p95_readlatency\t950', 'zk_p99_readlatency\t990', 'zk_p999_readlatency\t999'],
      ...['zk_avg_app_read_per_namespace\t4.5', 'zk_min_app_read_per_namespace\t1'],
      ...['zk_max_app_read_per_namespace\t8', 'zk_cnt_app_read_per_namespace\t2'],
      ...['zk_sum_app_read_per_namespace\t9', 'zk_avg_2_ack_latency\t4.3'],
      ...['zk_min_2_ack_latency\t0', 'zk_max_2_ack_latency\t9', 'zk_cnt_2_ack_latency\t3'],
      ...['zk_sum_2_ack_latency\t12', 'zk_p50_2_ack_latency\t500', 'zk_p95_2_ack_latency\t950'],
      ...['zk_p99_2_ack_latency\t990', 'zk_p999_2_ack_latency\t999', ''],
    ]);
  });

  it('prints doubles as Java does, to four decimals', () => {
    const cases = [0, 1.66666, 2.5, 4, 0.00001];
    assert.deepEqual(cases.map(formatDouble), ['0.0', '1.6667', '2.5', '4.0', '0.0']);
  });
});

describe('envi', () => {
  it('uses the layout that kazoo parses, whether serving or not', () => {
    const version = '3.9.5-picket-0.1.0, built on 2026-11-24';
    const view = { ...LEADER, version, isServing: false };
    const expected = `Environment:\nzookeeper.version=${version}\nhost.name=pi2\nos.name=Linux\n`;
    assert.equal(runWord('envi', view), expected);
    const [title, first] = capturedOutput('leader', 'envi').split('\n');
    assert.equal(title, 'Environment:');
    assert.equal(first, `zookeeper.version=${APACHE_VERSION}`);
  });

  it('lists each property of this process once, on one line', () => {
    const names = processEnvironment().map(([name, value]) => {
      assert.doesNotMatch(value, /\n/);
      return name;
    });
    assert.equal(new Set(names).size, names.length);
    assert.ok(names.includes('host.name') && names.includes('user.dir'));
  });
});

describe('a server that is not serving', () => {
  it('responds as ZooKeeper does', () => {
    const view = { ...LEADER, isServing: false };
    for (const word of ['ruok', 'srvr', 'stat', 'mntr', 'conf', 'cons', 'isro']) {
      assert.equal(runWord(word, view), capturedOutput('notServing', word), word);
    }
  });
});

describe('ruok and isro', () => {
  it('respond without a trailing newline', () => {
    assert.equal(runWord('ruok', LEADER), capturedOutput('leader', 'ruok'));
    assert.equal(runWord('isro', LEADER), capturedOutput('leader', 'isro'));
    assert.equal(runWord('isro', { ...LEADER, mode: 'read-only' }), 'ro');
  });
});

describe('the whitelist', () => {
  it('warns about unknown words', () => {
    assert.equal(unknownWordsWarning(['srvr', '*', 'mntr']), undefined);
    assert.match(
      unknownWordsWarning(['rouk', 'srvr', 'x']) ?? '',
      /: unknown command: rouk, x; .*ruok/,
    );
  });

  it('always has srvr, room, brds, hist and accs, and isro if read-only mode is enabled', () => {
    const words = [...FOUR_LETTER_WORDS];
    const allowed = (list: string[], readOnly = false): string[] => {
      const whitelist = fourLetterWhitelist(list, readOnly);
      return words.filter((word) => whitelist.has(word));
    };
    assert.deepEqual(allowed([]), ['srvr', 'room', 'brds', 'hist', 'accs']);
    assert.deepEqual(allowed([], true).sort(), ['accs', 'brds', 'hist', 'isro', 'room', 'srvr']);
    assert.deepEqual(allowed(['stat', 'ruok']).sort(), [
      'accs',
      'brds',
      'hist',
      'room',
      'ruok',
      'srvr',
      'stat',
    ]);
    assert.deepEqual(allowed(['*']), words);
  });

  it("rejects with ZooKeeper's message", () => {
    assert.equal(
      runWord('conf', LEADER, fourLetterWhitelist([])),
      'conf is not executed because it is not in the whitelist.\n',
    );
  });

  it("knows exactly ZooKeeper's words plus `accs`, `room`, `brds` and `hist`", () => {
    const words =
      'brds conf cons crst dirs dump envi gtmk hash hist isro mntr room ruok srst srvr stat stmk';
    const known = ['accs', ...words.split(' '), 'wchc', 'wchp', 'wchs'];
    assert.deepEqual([...FOUR_LETTER_WORDS].sort(), known);
  });
});
