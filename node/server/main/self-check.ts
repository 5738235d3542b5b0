/**
 * Brings what needs an operator to the places that an absent one reads: the log, once a day, and
 * the server's MQTT state. It queries no other server, and writes no file.
 */
import fs from 'node:fs/promises';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { type Finding, type FindingCode, finding } from '../../core/boards/finding.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import type { ServerView } from '../admin/view/view-types.ts';
import { brdsResponse } from '../admin/words/boards.ts';
import { type DiskSpace, findOwnProblems } from '../ensemble/health/own-problems.ts';
import type { FindingSummary } from '../mqtt/envelope.ts';

const CHECK_INTERVAL_MS = 60_000;
/** The interval while a problem is unconfirmed, so that two brief ones do not count as one. */
const WATCH_INTERVAL_MS = 2000;
const DAY_MS = 86_400_000;
/** Any other problem may be part of a restart or an election, so it must last for a minute. */
const LASTING: readonly FindingCode[] = ['certificate', 'limit', 'backup', 'tree-full'];

export interface SelfCheckOptions {
  readonly find: () => Promise<readonly Finding[]>;
  readonly publish: (findings: readonly FindingSummary[]) => void;
  readonly timers: Timers;
  readonly log: Log;
}

export function startSelfCheck({ find, publish, timers, log }: SelfCheckOptions): Cancel {
  const loggedAtMs = new Map<string, number>();
  let sinceMs = new Map<string, number>();
  let cancel: Cancel | undefined;
  let isStopped = false;
  const check = async (): Promise<void> => {
    // Every server would meet the same failure, which must not stop them all.
    const found = await find().catch((error: unknown) => [
      finding('warning', 'not-examined', `the self-check failed: ${errorMessage(error)}`),
    ]);
    if (isStopped) return;
    const nowMs = timers.nowMs();
    const startOf = (it: Finding): number => sinceMs.get(kindOf(it)) ?? nowMs;
    const confirmed = found.filter(
      (it) => LASTING.includes(it.code) || nowMs - startOf(it) >= CHECK_INTERVAL_MS,
    );
    sinceMs = new Map(found.map((it) => [kindOf(it), startOf(it)]));
    const due = confirmed.filter((it) => nowMs - (loggedAtMs.get(kindOf(it)) ?? -DAY_MS) >= DAY_MS);
    for (const it of due) {
      loggedAtMs.set(kindOf(it), nowMs);
      logFinding(log, it);
    }
    publish(summarize(confirmed));
    const intervalMs = confirmed.length < found.length ? WATCH_INTERVAL_MS : CHECK_INTERVAL_MS;
    cancel = timers.after(intervalMs, () => void check(), 'coarse');
  };
  void check();
  return () => {
    isStopped = true;
    cancel?.();
  };
}

export async function examineServer(
  config: PeerConfig,
  view: () => ServerView,
  wearPercent: number | null,
): Promise<Finding[]> {
  // The data is less than its snapshot, so `picket doctor` confirms any warning about space.
  const neededBytes = view().approximateDataBytes + config.journal.segmentBytes;
  const directories = [...new Set([config.dataDir, config.dataLogDir])];
  const disks = (await Promise.all(directories.map((it) => measure(it, neededBytes)))).flat();
  const current = view();
  const facts = { nowMs: Date.now(), uptimeMs: current.uptimeMs, wearPercent, disks };
  return findOwnProblems(brdsResponse(current), facts);
}

/** Empty if the file system reports no size, or has failed, which its next write reports. */
async function measure(directory: string, neededBytes: number): Promise<DiskSpace[]> {
  const stats = await fs.statfs(directory).catch(() => undefined);
  if (!stats?.blocks) return [];
  const { bavail, bsize, files, ffree } = stats;
  return [{ directory, freeBytes: bavail * bsize, neededBytes, files, ffree }];
}

/** Identifies a problem across checks. The figures in its text change, but the server id stays. */
function kindOf({ code, severity, text }: Finding): string {
  return `${severity} ${code} ${/server \d+/.exec(text)?.[0]}`;
}

function logFinding(log: Log, { severity, code, text, remedy, isPrivate }: Finding): void {
  // The web UI shows a message to everyone, but not its fields.
  const message = `needs attention: ${isPrivate ? code : text}`;
  const fields = { code, ...(isPrivate && { problem: text }), remedy };
  log[severity === 'error' ? 'error' : 'warn'](message, fields);
}

/** One entry for each code that everyone may see, with its highest severity; errors first. */
function summarize(findings: readonly Finding[]): FindingSummary[] {
  return (['error', 'warning'] as const)
    .flatMap((severity) => findings.filter((it) => it.severity === severity && !it.isPrivate))
    .filter(({ code }, index, all) => all.findIndex((it) => it.code === code) === index)
    .map(({ code, severity }) => ({ code, severity }));
}
