/**
 * The leader side of synchronization: sends everything that a learner lacks, followed by NEWLEADER
 * in the same FIFO.
 */
import { formatZxid, type Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';
import { withVersion } from '../voter-list.ts';
import type { LearnerHandler } from './learner-handler.ts';
import { planSync } from './sync-plan.ts';

/** Transactions up to `syncPoint` are sent as committed, later ones as proposals. */
export function sendDifference(
  ctx: ZabContext,
  handler: LearnerHandler,
  epoch: number,
  syncPoint: Zxid,
): void {
  const { history } = ctx;
  const plan = planSync(history, handler.lastZxid, syncPoint);
  const from = plan.type === 'snap' ? history.committed : plan.from;
  if (plan.type === 'snap') ctx.put({ type: 'sendSnapshot', link: handler.link });
  else ctx.send(handler.link, { type: plan.type, zxid: plan.zxid });
  for (const { zxid, txn } of history.entriesAfter(from)) {
    if (zxid <= syncPoint) {
      ctx.send(handler.link, { type: 'proposal', zxid, txn });
      ctx.send(handler.link, { type: 'commit', zxid });
    } else if (!handler.isObserver) {
      ctx.send(handler.link, { type: 'proposal', zxid, txn });
      handler.proposed(zxid, ctx.nowMs);
    }
  }
  // A ZooKeeper learner with a higher version of the same configuration would store this one as
  // stale.
  const version = Math.max(ctx.config.verifier.version, handler.configVersion);
  const config = withVersion(ctx.config.configText, version);
  ctx.send(handler.link, { type: 'newLeader', epoch, config });
  ctx.log('info', `synchronizing server ${handler.sid} with ${plan.type.toUpperCase()}`, {
    lastZxid: formatZxid(handler.lastZxid),
    syncPoint: formatZxid(syncPoint),
    from: formatZxid(from),
  });
}
