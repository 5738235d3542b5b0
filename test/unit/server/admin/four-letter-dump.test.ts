/**
 * Compares the session, watch and reset commands with output captured from Apache ZooKeeper 3.8:
 * three servers and a standalone one, each with a client that watches three paths, and ephemerals
 * under /app and /other.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { describe, it } from 'node:test';
import { SessionId } from '../../../../node/core/session-id.ts';
import type { ServerView } from '../../../../node/server/admin/view/view-types.ts';
import {
  fourLetterWhitelist,
  runFourLetterWord,
} from '../../../../node/server/admin/words/four-letter.ts';
import {
  client,
  FOLLOWER,
  fourLetterConnection,
  LEADER,
  LEADER_SESSION,
  RecordingControl,
  STANDALONE,
} from '../../../helpers/admin/server-view.ts';

// Dates use the process's time zone, and the captures were made in UTC.
Object.assign(process.env, { TZ: 'UTC' });

const FIXTURE = new URL(
  '../../../../../test/fixtures/four-letter/apache-3.8-watches.json',
  import.meta.url,
);
const apache: Readonly<Record<string, Readonly<Record<string, string>>>> = JSON.parse(
  fs.readFileSync(FIXTURE, 'utf8'),
);

function capturedOutput(server: string, word: string): string {
  const text = apache[server]?.[word];
  assert.ok(text !== undefined, `no capture of ${word} from ${server}`);
  return text;
}

const ALL = fourLetterWhitelist(['*']);
const NO_ARGUMENT = new Uint8Array(0);
const NOT_SERVING = 'This ZooKeeper instance is not currently serving requests';

function runWord(
  word: string,
  view: ServerView,
  control = new RecordingControl(),
  argument: Uint8Array = NO_ARGUMENT,
): string | null {
  const server = { view: () => view, control, whitelist: ALL };
  const response = runFourLetterWord(word, argument, server);
  return typeof response === 'string' || response === null ? response : [...response].join('');
}

/** Takes a session id as the captures print it. */
function session(hex: bigint): SessionId {
  return SessionId.fromBigInt(hex);
}

function utcTime(hour: number, minute: number, second: number): number {
  return Date.UTC(2026, 10, 24, hour, minute, second);
}

/** A server with one client that has the same watches as the captured one. */
function withWatches(base: ServerView, id: SessionId): ServerView {
  const paths = ['/app', '/other', '/nope'];
  return {
    ...base,
    watchSummary: { connections: 1, paths: 3, watches: 3 },
    watchesBySession: [[id, paths]],
    watchesByPath: paths.map((path) => [path, [id]] as const),
  };
}

function connections(id: SessionId, port: number, commandPort: number, expiresAtMs: number) {
  const own = client(port, 6, { session: { ...LEADER_SESSION, id }, expiresAtMs });
  return [own, { ...fourLetterConnection(commandPort), expiresAtMs }];
}

const [S1, S2, S3] = [0x100004ccd770000n, 0x200004ccdad0000n, 0x300004ccd880000n].map(session);
const STANDALONE_SESSION = session(0x100004ccf190000n);
assert.ok(S1 !== undefined && S2 !== undefined && S3 !== undefined);

const ephemerals: ServerView['ephemerals'] = [
  [S3, ['/other/e']],
  [S1, ['/app/e1', '/app/e2']],
];

describe('dump', () => {
  it('matches ZooKeeper exactly on a leader and a standalone server, which track expiry', () => {
    const leader: ServerView = {
      ...LEADER,
      sessions: {
        global: {
          kind: 'tracked',
          sets: [{ expiresAtMs: utcTime(13, 23, 45), ids: [S1, S3, S2] }],
        },
        local: null,
      },
      ephemerals,
      connections: connections(S3, 39_130, 39_160, utcTime(13, 23, 49)),
    };
    assert.equal(runWord('dump', leader), capturedOutput('leader', 'dump'));
    const standalone: ServerView = {
      ...STANDALONE,
      sessions: {
        global: {
          kind: 'tracked',
          sets: [{ expiresAtMs: utcTime(13, 21, 45), ids: [STANDALONE_SESSION] }],
        },
        local: null,
      },
      ephemerals: [[STANDALONE_SESSION, ['/app/e1', '/other/e', '/app/e2']]],
      connections: connections(STANDALONE_SESSION, 51_668, 51_686, utcTime(13, 21, 49)),
    };
    assert.equal(runWord('dump', standalone), capturedOutput('standalone', 'dump'));
  });

  it('matches ZooKeeper exactly on a follower, which only lists sessions', () => {
    const sessions = [S1, S2, S3].map((id) => [id, 10_000] as const);
    const follower: ServerView = {
      ...FOLLOWER,
      sessions: { global: { kind: 'known', sessions }, local: null },
      ephemerals,
      connections: connections(S1, 41_004, 41_034, utcTime(13, 23, 49)),
    };
    assert.equal(runWord('dump', follower), capturedOutput('follower', 'dump'));
  });

  it('lists local sessions before global ones, as ZooKeeper does if they are enabled', () => {
    const local = [{ expiresAtMs: utcTime(15, 18, 6), ids: [S1, S2] }];
    const sessionsOf = (view: ServerView): string => {
      const text = runWord('dump', view);
      return typeof text === 'string' ? text.slice(0, text.indexOf('ephemeral nodes')) : '';
    };
    const localLines =
      'SessionTracker dump:\nLocal Session Sets (1)/(2):\n' +
      `2 expire at Tue Nov 24 15:18:06 UTC 2026:\n\t${S1}\n\t${S2}\n`;
    assert.equal(
      sessionsOf({ ...LEADER, sessions: { global: { kind: 'tracked', sets: [] }, local } }),
      `${localLines}Global Session Sets (0)/(0):\n`,
    );
    const known = { kind: 'known', sessions: [[S3, 10_000]] } as const;
    assert.equal(
      sessionsOf({ ...FOLLOWER, sessions: { global: known, local } }),
      `${localLines}Global Sessions(1):\n${S3}\t10000ms\n`,
    );
  });

  it('counts sets and members, and groups connections by expiry time', () => {
    const [one, two] = connections(S1, 1, 2, utcTime(1, 0, 0));
    assert.ok(one !== undefined && two !== undefined);
    const laterConnection = { ...one, expiresAtMs: utcTime(2, 0, 0) };
    const text = runWord('dump', { ...LEADER, connections: [laterConnection, one, two] });
    assert.ok(typeof text === 'string');
    assert.match(text, /^Session Sets \(0\)\/\(0\):\nephemeral/m);
    assert.match(
      text,
      /^Connections Sets \(2\)\/\(3\):\n2 expire at .* 01:00:00 .*\n\t.*\n\t.*\n1 /m,
    );
  });
});

describe('wchs, wchc, wchp and dirs', () => {
  it('match ZooKeeper exactly', () => {
    for (const [name, base, id] of [
      ['standalone', STANDALONE, STANDALONE_SESSION],
      ['leader', LEADER, S3],
      ['follower', FOLLOWER, S1],
    ] as const) {
      const view = withWatches(base, id);
      for (const word of ['wchs', 'wchc', 'wchp']) {
        assert.equal(runWord(word, view), capturedOutput(name, word), `${word} of ${name}`);
      }
    }
    assert.equal(runWord('dirs', STANDALONE), capturedOutput('standalone', 'dirs'));
  });

  it('list nothing if there are no watches', () => {
    assert.equal(runWord('wchs', LEADER), '0 connections watching 0 paths\nTotal watches:0\n');
    assert.equal(runWord('wchc', LEADER), '\n');
    assert.equal(runWord('wchp', LEADER), '\n');
  });
});

describe('crst and srst', () => {
  it("reset statistics and print ZooKeeper's confirmation", () => {
    const control = new RecordingControl();
    assert.equal(runWord('crst', LEADER, control), capturedOutput('leader', 'crst'));
    assert.equal(runWord('srst', LEADER, control), capturedOutput('leader', 'srst'));
    assert.deepEqual(control.calls, ['resetConnections', 'resetStatistics']);
  });
});

describe('gtmk and stmk', () => {
  it('store a signed 64-bit mask', () => {
    const control = new RecordingControl();
    assert.equal(runWord('gtmk', LEADER, control), capturedOutput('leader', 'gtmk'));
    const mask = Buffer.from('0000000000000103', 'hex');
    assert.equal(runWord('stmk', LEADER, control, mask), capturedOutput('leader', 'stmk'));
    assert.equal(runWord('gtmk', LEADER, control), '259');
    assert.equal(runWord('stmk', LEADER, control, Buffer.alloc(9, 0xff)), '-1');
  });

  it('close the connection if the mask is missing', () => {
    const control = new RecordingControl();
    assert.equal(runWord('stmk', LEADER, control, Buffer.alloc(7)), null);
    assert.equal(control.traceMask, 306n);
  });
});

describe('hash', () => {
  it('prints each zxid in hex and its digest as a signed number', () => {
    assert.equal(runWord('hash', LEADER), '100000080: -5\n100000083: 4886718345\n');
  });
});

describe('a server that is not serving', () => {
  it('returns an error and changes nothing', () => {
    const view = { ...LEADER, isServing: false };
    const control = new RecordingControl();
    for (const word of ['dirs', 'dump', 'wchs', 'wchc', 'wchp', 'crst', 'srst']) {
      assert.equal(runWord(word, view, control), `${NOT_SERVING}\n`, word);
    }
    assert.equal(runWord('hash', view, control), NOT_SERVING);
    assert.equal(runWord('gtmk', view, control), '306');
    assert.deepEqual(control.calls, []);
  });
});
