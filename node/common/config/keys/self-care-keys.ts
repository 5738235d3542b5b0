/** The keys of automatic voters, and the settings that they require. */

import { helpCommand } from '../../formats/command-text.ts';
import type { PeerConfig, VotersConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import { PICKET_KEYS, type PicketValues } from './picket-keys.ts';

const VOTERS_KEY = 'picket.voters';

export function readVoters(keys: PicketValues): VotersConfig {
  return {
    max: ({ off: 0, 3: 3, 5: 5 } as const)[keys[VOTERS_KEY]],
    isEligible: keys['picket.voters.eligible'],
    delayMs: keys['picket.voters.delayMs'],
  };
}

/** For code that has only the lines of a file. */
export function hasAutomaticVoters(settings: Settings): boolean {
  const text = settings.text(VOTERS_KEY) ?? 'off';
  return text !== 'off' && PICKET_KEYS[VOTERS_KEY].choices?.includes(text) === true;
}

export function checkSelfCare(settings: Settings, config: PeerConfig): void {
  if (config.mode === 'standalone') {
    const remedy = 'add the server.N lines of an ensemble, or remove this key';
    if (config.voters.max > 0) settings.problem(VOTERS_KEY, `needs other servers; ${remedy}`);
    return;
  }
  if (config.voters.max === 0) return;
  const missing = [
    !config.reconfigEnabled && 'reconfigEnabled=true',
    // Otherwise, anyone who can reach the quorum port could report as a standby.
    config.clusterTls !== 'require' && 'picket.cluster.tls=require',
    // Otherwise, former voters with new disks could found a second ensemble.
    config.mayStartEmpty && 'db.autocreate=false',
  ].filter((line) => line !== false);
  if (missing.length > 0) {
    settings.problem(
      VOTERS_KEY,
      `also needs ${missing.join(' and ')} (see ${helpCommand('operate/joining')})`,
    );
  }
  if (config.groups.size > 0) {
    settings.problem(VOTERS_KEY, 'needs a majority quorum; remove the group.N and weight.N lines');
  }
}
