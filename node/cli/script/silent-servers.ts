/**
 * A client gives each server a share of the session timeout to answer, so an unplugged board could
 * use up a shorter wait. A shorter share would instead fail on slow links.
 */
import { formatHostPort, type HostPort, parseConnectString } from '../../client/connect-string.ts';
import { sendFourLetterWord } from '../../client/four-letter-word.ts';
import { parseSrvr } from '../../client/srvr-response.ts';
import type { Dial } from '../../client/transport.ts';
import { isServingRole } from '../../core/boards/board-report.ts';

const SILENCE_MS = 150;

/** Until `done` aborts, drops an unanswered connection if another server is known to be serving. */
export function skippingSilentServers(
  dial: Dial,
  servers: string,
  timeoutMs: number,
  done: AbortSignal,
): Dial {
  const probe = async (host: HostPort): Promise<string> => {
    const signal = AbortSignal.any([done]);
    const response = await sendFourLetterWord('srvr', { ...host, dial, timeoutMs, signal });
    return isServingRole(parseSrvr(response).role) ? formatHostPort(host) : Promise.reject();
  };
  let serving: Promise<string | undefined> | undefined;
  return (address) => {
    const socket = dial(address);
    if (done.aborted) return socket;
    const timer = setTimeout(async () => {
      serving ??= Promise.any(parseConnectString(servers).hosts.map(probe)).catch(() => undefined);
      const server = await serving;
      if (server === undefined) serving = undefined;
      else if (isSilent && server !== formatHostPort(address)) socket.destroy();
    }, SILENCE_MS);
    let isSilent = true;
    const endSilence = (): void => {
      isSilent = false;
      clearTimeout(timer);
    };
    socket.on('data', endSilence);
    socket.on('close', endSilence);
    return socket;
  };
}
