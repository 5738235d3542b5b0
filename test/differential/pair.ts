/** Picket and Apache ZooKeeper side by side, with the same configuration. */

import { fourLetter } from '../helpers/admin/four-letter.ts';
import { ApacheEnsemble } from '../helpers/apache/apache.ts';
import { type Ensemble, logsOf } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../helpers/servers/picket.ts';
import { Target } from './target.ts';
import { SUPER_DIGEST } from './vocabulary.ts';

const CONFIG = [
  `DigestAuthenticationProvider.superDigest=${SUPER_DIGEST}`,
  'extendedTypesEnabled=true',
  'enforceQuota=true',
  // Shrinking may leave a session idle for a long time.
  'maxSessionTimeout=600000',
];
const HOURS_MS = 100_000_000;
/** Disables timed deletions, which would be nondeterministic. */
const NO_REAPER = `znode.container.checkIntervalMs=${HOURS_MS}`;

export class Pair {
  readonly apache: Target;
  readonly picket: Target;
  private readonly ensembles: readonly [apache: Ensemble, picket: Ensemble];

  /** `servers` per side: 1 is standalone, 3 is an ensemble with sessions on every server. */
  static async start(servers: number): Promise<Pair> {
    const jvmFlags = [`-D${NO_REAPER}`, '-Dzookeeper.forceSync=no'];
    const settled = await Promise.allSettled([
      ApacheEnsemble.start(servers, { config: CONFIG, jvmFlags }),
      startPicket(servers),
    ]);
    const [apache, picket] = settled;
    if (apache.status === 'fulfilled' && picket.status === 'fulfilled') {
      return new Pair(apache.value, picket.value);
    }
    for (const result of settled) if (result.status === 'fulfilled') await result.value.stop();
    throw apache.status === 'rejected' ? apache.reason : new Error('Picket did not start');
  }

  /** Accepts any two ensembles. Pass `picketPorts` if a proxy is in front of Picket. */
  constructor(apache: Ensemble, picket: Ensemble, picketPorts = clientPortsOf(picket)) {
    this.ensembles = [apache, picket];
    this.apache = new Target(clientPortsOf(apache));
    this.picket = new Target(picketPorts);
  }

  /** Sends a four-letter word to the first server of each side. */
  async sendFourLetterWord(word: string): Promise<readonly [apache: string, picket: string]> {
    const [apache, picket] = this.ensembles;
    return await Promise.all([
      fourLetter(apache.server(1).clientPort, word),
      fourLetter(picket.server(1).clientPort, word),
    ]);
  }

  get logs(): string {
    return this.ensembles.map((ensemble) => logsOf(ensemble, 15)).join('\n');
  }

  async stop(): Promise<void> {
    this.apache.drop();
    this.picket.drop();
    await Promise.all(this.ensembles.map((ensemble) => ensemble.stop()));
  }
}

/** Starts Picket with the configuration used for comparisons. */
export async function startPicket(servers: number): Promise<PicketEnsemble> {
  const env = { PICKET_LOG_LEVEL: 'warn' };
  return await PicketEnsemble.start(servers, {
    config: [...STABLE_LEADER, ...CONFIG, NO_REAPER],
    env,
  });
}

function clientPortsOf(ensemble: Ensemble): number[] {
  return ensemble.servers.map(({ clientPort }) => clientPort);
}
