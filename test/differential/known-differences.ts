/**
 * Intended differences from ZooKeeper, with reasons. Each line describes one frame; two lines that
 * differ fail the test unless a rule explains them. Requests that would make the trees diverge are
 * never sent.
 */
import { isZooKeeper39 } from '../helpers/apache/versions.ts';

export interface KnownDifference {
  readonly name: string;
  readonly reason: string;
  /** True if this rule alone explains the difference. */
  explains(apache: string, picket: string): boolean;
}

const DIFFERENCES_FROM_3_8: readonly KnownDifference[] = [
  {
    name: 'event zxid',
    reason:
      'a watch event carries the zxid of its transaction since 3.9 (ZOOKEEPER-4655), -1 before',
    explains: (apache, picket) =>
      apache.startsWith('event ') &&
      apache === picket.replace(/ zxid=z-?\d+ err=0$/, ' zxid=-1 err=0'),
  },
  {
    name: 'recursive watches counted twice',
    reason: '3.8 also adds recursive watches from setWatches2 to the child watch table',
    explains: (apache, picket) =>
      parseLabeledNumber(WATCH_COUNT, picket) < parseLabeledNumber(WATCH_COUNT, apache),
  },
  {
    name: "another session's watch",
    reason: 'in 3.8, checkWatches also matches watches of other sessions and on ancestors',
    explains: (apache, picket) =>
      apache.startsWith('checkWatches err=0 ') &&
      picket === apache.replace(' err=0 ', ' err=-121 '),
  },
  {
    name: 'exists without READ permission',
    reason: 'exists requires READ since 3.9 (ZOOKEEPER-2590)',
    explains: (apache, picket) =>
      /^exists err=0 zxid=\S+ \(/.test(apache) &&
      picket === apache.replace(' err=0 ', ' err=-102 ').replace(/ \(.*/, ''),
  },
];

const DIFFERENCES_FROM_3_9: readonly KnownDifference[] = [
  {
    name: 'invalid create mode in a multi',
    reason: '3.9 cannot decode the request; Picket, like 3.8, reports which operation failed',
    explains: (apache, picket) =>
      /^multi err=-5 /.test(apache) &&
      picket.startsWith(`${apache.replace('err=-5', 'err=0')} [-1/`),
  },
];

export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    name: 'order of an expanded ACL',
    reason: "ZooKeeper expands `auth` to the connection's ids in hash-table order",
    explains: (apache, picket) => withSortedAcl(apache) === withSortedAcl(picket),
  },
  {
    name: 'characters beyond 16 bits',
    reason: 'Java writes them as two surrogates of three bytes each, which is not UTF-8',
    explains: (apache, picket) => apache === withSurrogates(picket),
  },
  ...(isZooKeeper39 ? DIFFERENCES_FROM_3_9 : DIFFERENCES_FROM_3_8),
];

const WATCH_COUNT = 'zk_watch_count\t';

/** The number after `label`, or NaN if the line has a different label. */
function parseLabeledNumber(label: string, line: string): number {
  return line.startsWith(label) ? Number(line.slice(label.length)) : Number.NaN;
}

const NOT_TESTED_ON_3_8: readonly string[] = [
  'watcher types 4 and 5: new in 3.9',
  'watches of several modes on one path: before 3.9 the last one replaces the others',
  'removing or checking a persistent watch as a data or child watch: 3.8 matches any mode',
  'setWatches where reading may be forbidden: 3.8 sends the event, 3.9.6 does not',
  'IPv6 addresses in an ACL: new after 3.8',
  'exists with a watch where reading may be forbidden: 3.8 sets the watch, 3.9 does not',
];

/** Requests that are never sent, because the servers would diverge. */
export const NOT_TESTED: readonly string[] = [
  'check outside a multi: 3.8 treats it as a write, 3.9 does not respond',
  'createTTL with a non-TTL mode and a negative TTL: ZooKeeper accepts it, then crashes',
  'createContainer with an ephemeral mode: ZooKeeper treats it as ephemeral until it is applied',
  'a TTL mode without a TTL after other operations of a multi: 3.8 does not roll them back',
  'a null path in sync and in watch operations: ZooKeeper treats it as a valid path',
  'surrogates as UTF-8: Java decodes one replacement character, other decoders three',
  'undecodable writes, on 3.9: it reuses the previous zxid for the error, Picket takes a new one',
  'create2 in a multi, on 3.9: Picket makes it a create, because 3.8 cannot apply it',
  'createContainer with another mode in a multi, on 3.9: Picket follows the mode, like 3.8',
  'a null ACL in a multi, on 3.9: it cannot decode the request, Picket returns InvalidACL',
  'a null scheme or id in an ACL: ZooKeeper returns -5, Picket InvalidACL',
  'dotted IPv4 within an IPv6 address in an ACL: only Picket accepts it',
  'a wrong password while the owner is connected: ZooKeeper also disconnects the owner',
  'limits in the stats of a quota: ZooKeeper preserves them, but no tool writes them',
  'watches on paths without a leading slash: ZooKeeper fails when it walks up to the root',
  'requests pipelined after a setACL: ZooKeeper still checks the old ACL',
  "a permitted reconfig beyond Picket's limits, such as an id above 255: ZooKeeper accepts it",
  'versions that overflow: 3.10 skips -1 (ZOOKEEPER-4743), and 2^31 changes take too long',
  ...(isZooKeeper39 ? [] : NOT_TESTED_ON_3_8),
];

function withSortedAcl(line: string): string {
  return line.replace(/\d+:"[^"]*":"[^"]*"(?:,\d+:"[^"]*":"[^"]*")+/, (list) =>
    list
      .split(/,(?=\d+:")/)
      .sort()
      .join(),
  );
}

/** Converts strings with non-BMP characters to the hex of Java's encoding. */
function withSurrogates(line: string): string {
  return line.replace(/"(?:[^"\\]|\\.)*"/g, (quoted) => {
    const text: string = JSON.parse(quoted);
    if (!/[\ud800-\udfff]/.test(text)) return quoted;
    const units = Array.from({ length: text.length }, (_, i) => encodeCodeUnit(text.charCodeAt(i)));
    return Buffer.from(units.flat()).toString('hex');
  });
}

function encodeCodeUnit(unit: number): number[] {
  if (unit < 0x80) return [unit];
  if (unit < 0x800) return [0xc0 | (unit >> 6), 0x80 | (unit & 0x3f)];
  return [0xe0 | (unit >> 12), 0x80 | ((unit >> 6) & 0x3f), 0x80 | (unit & 0x3f)];
}
