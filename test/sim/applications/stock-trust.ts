/** When no server can keep a stock client from trusting a lost lock. The README lists the cases. */
import type { CheckerContext } from '../checkers/checker.ts';
import type { StockApplication } from './stock-application.ts';

/** Call it for a connected client whose lock has passed on. */
export function isExcused(
  { client, machine, pausedUntilMs }: StockApplication,
  { plan, ensemble }: CheckerContext,
): boolean {
  const { link, timeoutMs, session, profile } = client;
  if (link === undefined) return true;
  const recentMs = ensemble.time.nowMs - 2 * timeoutMs;
  const isTimeDistorted = plan.faults.some(
    ({ kind, atMs, forMs }) =>
      (kind === 'clockDrift' || kind === 'slow') &&
      atMs <= ensemble.time.nowMs &&
      atMs + forMs > recentMs,
  );
  if (isTimeDistorted || pausedUntilMs > recentMs) return true;
  const nowMs = machine.nowMs();
  const trustMs = (timeoutMs * 2) / 3;
  if (nowMs - link.heardAtMs > trustMs || nowMs - link.overstayedAtMs < timeoutMs) return true;
  // A ping reply is a promise, whatever becomes of the server afterward.
  if (profile.ping <= 1 / 3 && nowMs - link.answeredPingAtMs < trustMs) return false;
  // Other replies are not, so the server has to close the connection, and the client to see that.
  const { host, peer } = link.board;
  return host.frozen || peer?.clients.connectedSession(session) === undefined;
}
