/**
 * Finds the servers of a connect string that accept sessions. Load on the others would only measure
 * timeouts.
 */
import { formatHostPort, type HostPort } from '../../client/connect-string.ts';
import { refusalReason } from '../refusal-reason.ts';
import { LoadSession } from './load-session.ts';

export interface AnsweringServers {
  readonly servers: readonly HostPort[];
  /** `host:port: reason` for each server that accepted no session. */
  readonly problems: readonly string[];
}

export async function answeringServers(hosts: readonly HostPort[]): Promise<AnsweringServers> {
  const reasons = await Promise.all(hosts.map(whyNot));
  return {
    servers: hosts.filter((_, index) => reasons[index] === null),
    problems: hosts.flatMap((host, index) => {
      const reason = reasons[index] ?? null;
      return reason === null ? [] : [`${formatHostPort(host)}: ${reason}`];
    }),
  };
}

/** Resolves to null if the server accepts a session, otherwise to the reason. */
function whyNot(host: HostPort): Promise<string | null> {
  return new Promise((resolve) => {
    const fail = (error: Error): void => resolve(refusalReason(host, error));
    const session = new LoadSession(host, {
      ready: () => session.close().then(() => resolve(null), fail),
      replies: () => undefined,
      event: () => undefined,
      turnOver: () => undefined,
      lost: fail,
    });
  });
}
