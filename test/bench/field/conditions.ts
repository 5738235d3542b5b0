/** The conditions of `bench-field`, and how one round of each is measured. */
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { Boards } from '../../../node/tools/lab/boards/boards.ts';
import type { Program } from '../../../node/tools/lab/boards/faults.ts';
import { addressOf, growTree } from '../../../node/tools/lab/run/lab-tree.ts';
import { fourLetter, parseMntr, parseSrvr } from '../../helpers/admin/four-letter.ts';
import {
  awaitLeader,
  boardOf,
  otherSids,
  sendFourLetterWord,
  WAIT_MS,
  withFault,
} from '../../helpers/lab/lab-boards.ts';
import { until } from '../../helpers/system/processes.ts';
import { computeGap } from '../failover-gap.ts';
import { awaitWrites, startWriters, WRITES_AFTER } from '../failover-round.ts';
import { formatNumber } from '../table.ts';
import { countEvents, FieldClient, read, repeat, write } from './client.ts';
import { limitToUsualSpeeds, SIDS, USUAL_SPEEDS } from './ensemble.ts';

export interface Condition {
  readonly title: string;
  /** Runs on fast cards, and also with the last release. */
  readonly isFailover?: boolean;
  /** Its rounds can run side by side. */
  readonly mostlyWaits?: boolean;
  /** Does the work that would disturb other rounds, and returns the measurement. */
  prepare(round: Round): Promise<() => Promise<Figures>>;
}

export interface Round {
  readonly boards: Boards;
  readonly program: Program;
  readonly leader: number;
  /** Closed after the round. */
  readonly clients: FieldClient[];
}

/** By label. Infinity means that the benchmark gave up. */
export type Figures = Readonly<Record<string, number>>;

const BUSY_MS = 7000;
/** Observed after a busy period, because its effects may come late. */
const AFTERMATH_MS = 2000;
const JITTER_MS = 45;
const READ_INTERVAL_MS = 100;
const WRITE_INTERVAL_MS = 500;
const POLL_MS = 200;
const HERD_LIMIT_MS = 25_000;
const FAILURES_IN_A_ROW = 5;

/** `scale` multiplies the sizes of the trees and the duration of the jitter. */
export function defineConditions(scale: number): Readonly<Record<string, Condition>> {
  const slowCard = { ...USUAL_SPEEDS, card: 4e6 };
  return {
    busy: busyCards(),
    jitter: jitter(300_000 * scale),
    'copy-card': copy(100e6 * scale, slowCard, false),
    'copy-quorum': copy(100e6 * scale, slowCard, true),
    'copy-link': copy(30e6 * scale, { ...USUAL_SPEEDS, link: 10e6 / 8 }, true),
    herd: herd(45),
    silent: failover('The leader falls silent', 'hang'),
    killed: failover('The leader is killed', 'kill'),
  };
}

function busyCards(): Condition {
  return {
    title: `All cards are busy for ${BUSY_MS / 1000} s`,
    prepare: async (round) => async () => {
      const { boards } = round;
      await limitToUsualSpeeds(boards);
      // A read waits for earlier writes of its session, so the readers have their own.
      const readers = await connectToEach(round);
      const writer = await connect(round, SIDS);
      const firstEpoch = await write(writer);
      const fault = withFault(boards, { kind: 'busyCard', sids: SIDS }, () => delay(BUSY_MS));
      const forMs = BUSY_MS + AFTERMATH_MS;
      const [readMs] = await Promise.all([
        repeat(readers, forMs, READ_INTERVAL_MS, read),
        repeat([writer], forMs, READ_INTERVAL_MS, write),
        fault,
      ]);
      return {
        elections: (await write(writer)) - firstEpoch,
        'disconnects of three readers': countEvents(readers, 'Disconnected'),
        'slowest read, ms': readMs,
      };
    },
  };
}

function jitter(forMs: number): Condition {
  const earlyMs = forMs / 5;
  return {
    title: `Wi-Fi jitter for ${formatNumber(forMs / 1000)} s`,
    mostlyWaits: true,
    prepare: async (round) => async () => {
      const { boards } = round;
      await limitToUsualSpeeds(boards);
      const writers = await connectToEach(round);
      const writeAll = async () => Math.max(...(await Promise.all(writers.map(write))));
      const firstEpoch = await writeAll();
      let earlyEpoch = firstEpoch;
      const fault = await boards.inject({ kind: 'jitter', sids: SIDS, medianMs: JITTER_MS });
      const [writeMs] = await Promise.all([
        repeat(writers, forMs, WRITE_INTERVAL_MS, async (writer) => {
          const epoch = await write(writer);
          if (performance.now() < fault.atMs + earlyMs) earlyEpoch = Math.max(earlyEpoch, epoch);
        }),
        delay(forMs).then(fault.undo),
      ]);
      const lastEpoch = await writeAll();
      return {
        elections: lastEpoch - firstEpoch,
        [`elections after the first ${formatNumber(earlyMs / 1000)} s`]: lastEpoch - earlyEpoch,
        'expired sessions': countEvents(writers, 'Expired'),
        'slowest write, s': writeMs / 1000,
      };
    },
  };
}

/** With `isNeeded`, the other follower is down, so that no server serves until the copy ends. */
function copy(bytes: number, { card, link }: typeof USUAL_SPEEDS, isNeeded: boolean): Condition {
  // Card and link can work at the same time, so the slower one sets the minimum.
  const minimumS = bytes / Math.min(card, link);
  const sumS = bytes / card + bytes / link;
  const limitS = 2 * minimumS + 15;
  const bottleneck =
    card < link ? `to a card of ${card / 1e6} MB/s` : `over ${(8 * link) / 1e6} Mbit/s`;
  const subject = isNeeded ? 'A follower that the quorum needs' : 'A follower';
  return {
    title: `${subject} copies ${formatNumber(bytes / 1e6)} MB ${bottleneck}`,
    mostlyWaits: true,
    async prepare({ boards, leader }) {
      const [follower = 0] = otherSids(leader);
      const [sids, others] = [[follower], otherSids(follower)];
      const outage = await boards.inject({ kind: 'kill', sids });
      const { signal } = new AbortController();
      await until(
        'a full tree',
        WAIT_MS,
        async () => (await growTree([boardOf(boards, leader)], bytes, signal)) ?? false,
      );
      return async () => {
        await limitToUsualSpeeds(boards);
        await boards.inject({ kind: 'cardRate', sids, bytesPerSecond: card });
        await boards.inject({ kind: 'linkRate', sids, bytesPerSecond: link });
        const source = await awaitLeader(boards, others);
        const sources = isNeeded ? [source] : others;
        const copiesBefore = await countCopies(boards, sources);
        if (isNeeded)
          await boards.inject({ kind: 'kill', sids: others.filter((sid) => sid !== source) });
        await outage.undo();
        const seconds = await timeUntilServing(boards, follower, limitS);
        return {
          [`time until it serves, s (limit: ${formatNumber(limitS)})`]: seconds,
          [`multiple of the ${formatNumber(minimumS)} s that the slower of card and link needs`]:
            seconds / minimumS,
          [`multiple of the ${formatNumber(sumS)} s that both need in turn`]: seconds / sumS,
          'full copies': Number.isFinite(seconds)
            ? (await countCopies(boards, sources)) - copiesBefore
            : seconds,
        };
      };
    },
  };
}

function herd(count: number): Condition {
  return {
    title: `${count} clients of one board read 1 MB each`,
    prepare: async (round) => async () => {
      const { boards, leader } = round;
      const sids = otherSids(leader).slice(0, 1);
      const clients = await Promise.all(Array.from({ length: count }, () => connect(round, sids)));
      await clients[0]?.call((it) => it.setData('/', randomBytes(1e6)));
      await limitToUsualSpeeds(boards);
      const startMs = performance.now();
      let served = 0;
      const reads = clients.map(async (client) => {
        if ((await read(client))?.data?.length === 1e6) served += 1;
      });
      await Promise.race([Promise.all(reads), delay(HERD_LIMIT_MS, null, { ref: false })]);
      const ms = served === count ? performance.now() - startMs : Number.POSITIVE_INFINITY;
      return {
        'clients served': served,
        [`time until all are served, s (limit: ${HERD_LIMIT_MS / 1000})`]: ms / 1000,
      };
    },
  };
}

function failover(title: string, kind: 'hang' | 'kill'): Condition {
  return {
    title,
    isFailover: true,
    prepare:
      async ({ boards, program }) =>
      async () => {
        const first = { 'write outage, ms': await failLeader(boards, kind) };
        // ZooKeeper's timeout is fixed, so repetitions would only take time.
        if (program === 'apache') return first;
        const laterMs: number[] = [];
        while (laterMs.length < FAILURES_IN_A_ROW - 1) laterMs.push(await failLeader(boards, kind));
        return {
          ...first,
          [`last of ${FAILURES_IN_A_ROW} in a row, ms`]: laterMs.at(-1) ?? 0,
          [`longest of the ${FAILURES_IN_A_ROW}, ms`]: Math.max(
            ...Object.values(first),
            ...laterMs,
          ),
        };
      },
  };
}

/** Returns the write outage. The old leader then restarts; its process never runs again. */
async function failLeader(boards: Boards, kind: 'hang' | 'kill'): Promise<number> {
  const leader = await awaitLeader(boards);
  const survivors = otherSids(leader).map((sid) => boardOf(boards, sid).client);
  const load = { writersPerServer: 1, dataBytes: 100 };
  const writers = await startWriters(addressOf(boardOf(boards, leader)), survivors, load);
  const failure = await boards.inject({ kind, sids: [leader] });
  try {
    await awaitLeader(boards, otherSids(leader));
    await awaitWrites(writers, WRITES_AFTER);
  } finally {
    for (const writer of writers) writer.stop();
  }
  // The commands of a power cut come after the measurement, which their CPU time would disturb.
  await withFault(boards, { kind: 'power', sids: [leader] }, failure.undo);
  return computeGap(writers, failure.requestedMs).anyMs;
}

async function connect({ boards, clients }: Round, sids: readonly number[]): Promise<FieldClient> {
  const client = new FieldClient(sids.map((sid) => addressOf(boardOf(boards, sid))).join());
  clients.push(client);
  await read(client);
  return client;
}

function connectToEach(round: Round): Promise<FieldClient[]> {
  return Promise.all(SIDS.map((sid) => connect(round, [sid, ...otherSids(sid)])));
}

/** The snapshots that these servers have begun to send. */
async function countCopies(boards: Boards, sids: readonly number[]): Promise<number> {
  let count = 0;
  for (const sid of sids) {
    const { port } = boardOf(boards, sid).client;
    const poll = async () => parseMntr(await fourLetter(port, 'mntr')).get('zk_snap_count');
    count += Number(await until('the snapshot count', WAIT_MS, poll));
  }
  return count;
}

async function timeUntilServing(boards: Boards, sid: number, limitS: number): Promise<number> {
  const startMs = performance.now();
  const elapsedS = (): number => (performance.now() - startMs) / 1000;
  for (; elapsedS() < limitS; await delay(POLL_MS))
    if (parseSrvr(await sendFourLetterWord(boards, sid)) !== undefined) return elapsedS();
  return Number.POSITIVE_INFINITY;
}
