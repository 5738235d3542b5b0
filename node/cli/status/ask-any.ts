/** Queries several servers in parallel for board status and picks the most informative response. */
import { formatHostPort, type HostPort } from '../../client/connect-string.ts';
import { type Answer, askServer } from './ask-server.ts';

export interface Asked {
  readonly server: HostPort;
  readonly answer: Answer;
}

/** Stops waiting for the others as soon as one server reports a leader. */
export async function askAny(hosts: readonly HostPort[]): Promise<Asked> {
  const enough = new AbortController();
  const asked = hosts.map(async (server) => {
    const answer = await askServer(server, enough.signal);
    if (worthOf(answer) === WORTH_MAX) enough.abort();
    return { server, answer };
  });
  const all = await Promise.all(asked);
  return all.reduce((best, each) => (worthOf(each.answer) > worthOf(best.answer) ? each : best));
}

/** The error message for when no server responds. */
export function silenceText(hosts: readonly HostPort[]): string {
  const names = hosts.map(formatHostPort).join(', ');
  return (
    `no server responds at ${names}; check that a server is running there and that this is its ` +
    'clientPort'
  );
}

const WORTH_MAX = 3;

function worthOf(answer: Answer): number {
  if (answer.kind === 'boards') return answer.boards.leaderSid === null ? 2 : WORTH_MAX;
  return answer.kind === 'plain' ? 1 : 0;
}
