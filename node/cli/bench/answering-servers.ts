/**
 * Finds the servers of a connect string that take sessions: load on the others would only measure
 * how long it takes to give up.
 */
import { formatHostPort, type HostPort } from '../../client/connect-string.ts';
import { refusalReason } from '../refusal-reason.ts';
import { LoadSession } from './load-session.ts';

export interface AnsweringServers {
  readonly servers: readonly HostPort[];
  /** `host:port: reason` for each server that took no session. */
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

/** Resolves to null when the server takes a session, else to the reason. */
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
