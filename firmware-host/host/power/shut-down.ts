/** Shuts the board of this host down: first its peer in good order, then everything else. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { HostContext } from '../part.ts';
import { type Outcome, outcome } from './orders.ts';

const PROGRAM_MS_MAX = 30_000;
/** As docs/host-agent.md names the service. */
const START = 'start it there, as with `sudo systemctl start picket`';

export async function shutDown({ config, log, peer }: HostContext): Promise<Outcome> {
  const { sid, host } = config;
  const [program, ...args] = host.poweroff;
  if (program === undefined) {
    const remedy = 'name the program that does in picket.host.poweroff';
    return outcome('failed', `With picket.trial=true, nothing shuts board ${sid} down: ${remedy}.`);
  }
  // A leader lets another lead before it ends.
  await peer.stop();
  const command = host.poweroff.join(' ');
  log.warn(`the peer has stopped, and the board shuts down: ${command}`);
  try {
    await promisify(execFile)(program, args, { timeout: PROGRAM_MS_MAX, killSignal: 'SIGKILL' });
    return outcome('done', `Board ${sid} shuts down.`);
  } catch (error) {
    const [why = ''] = (error instanceof Error ? error.message : String(error))
      .split('\n')
      .slice(-2);
    const fate = peer.startAgain() ? 'Its peer starts again.' : `Its peer has stopped: ${START}.`;
    log.error(`the board does not shut down: ${why}. ${fate}`);
    const remedy = 'let the user of its host run that';
    const text = `Board ${sid} does not shut down: ${command} has failed (${why}); ${remedy}.`;
    return outcome('failed', `${text} ${fate}`);
  }
}
