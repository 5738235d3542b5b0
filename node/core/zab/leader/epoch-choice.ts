/** Chooses a new leader's epoch: one more than the highest that a quorum has accepted. */
import { EPOCH_MAX, epochOf } from '../../zxid.ts';
import { EpochQuorum, takeFirstStartRecords } from '../amnesia.ts';
import type { ZabContext } from '../context.ts';
import type { LearnerHandler } from './learner-handler.ts';

const EPOCH_GAP = 1000;

/**
 * The epoch to promise after a restore or recovery. Lost servers may have gone through elections
 * after `lastKnown`. Skipping their epochs keeps zxids growing, which fencing tokens and
 * reconnecting clients rely on.
 */
export function skipEpochs(lastKnown: number): number {
  return lastKnown + Math.min(EPOCH_GAP, Math.floor((EPOCH_MAX - lastKnown) / 2));
}

/** Returns null until a quorum, including the leader, has reported its accepted epochs. */
export function chooseEpoch(ctx: ZabContext, handlers: Iterable<LearnerHandler>): number | null {
  const reported = new EpochQuorum(ctx);
  // A reconfiguration's zxid becomes the next configuration version, so it must exceed the current
  // version. That may come from a dynamic configuration file and be ahead of the history.
  const configEpoch = epochOf(ctx.configurations?.committed.configVersion ?? 0);
  let epoch = Math.max(ctx.history.acceptedEpoch, configEpoch) + 1;
  for (const handler of handlers) {
    // Only voters, and observers that used to be voters, may raise the ensemble's epoch.
    const isCounted = !handler.isObserver || handler.wasVoter;
    if (handler.phase === 'connected' || !isCounted) continue;
    reported.add(handler.sid, handler.hasVote, handler.rememberedVoters);
    epoch = Math.max(epoch, handler.acceptedEpoch + 1);
  }
  if (reported.isReached) {
    if (epoch <= EPOCH_MAX) return epoch;
    ctx.halt('epochExhausted', 'all epochs below 2^21 are used up', { epoch });
    return null;
  }
  if (ctx.assumesFirstStart) {
    const missing = reported.missing.join(', ');
    const exception = 'unless a majority has the file "initialize" in dataDir';
    const text = `a new ensemble starts once all its servers are online, ${exception}`;
    ctx.log('info', `${text}; missing: ${missing}`);
  }
  return null;
}

/** Makes the leader join the new epoch with its own history, before any learner does. */
export function startEpoch(ctx: ZabContext, epoch: number, onDurable: () => void): void {
  const { history } = ctx;
  const base = history.last;
  history.joinEpoch(epoch, base);
  ctx.append([...takeFirstStartRecords(ctx), { type: 'epoch', epoch, base }], onDurable);
}
