/** The keys of data repair, scrubbing and automatic voters, and the settings that they require. */
import type { PeerConfig, RepairConfig, VotersConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

const DAY_MS = 86_400_000;
const VOTERS_KEY = 'picket.voters';
const VOTER_COUNTS = new Map<string, VotersConfig['max']>([
  ['off', 0],
  ['3', 3],
  ['5', 5],
]);

export function readRepair(settings: Settings): RepairConfig {
  const key = 'picket.scrub.intervalMs';
  // Timers overflow at 24 days.
  const range = { fallback: DAY_MS, min: 0, max: 21 * DAY_MS };
  const scrubIntervalMs = settings.integer(key, range, 'milliseconds (0 for no scrubbing)');
  if (scrubIntervalMs > 0 && scrubIntervalMs < 1000) {
    settings.problem(key, 'must be at least 1000 milliseconds, or 0 for no scrubbing');
  }
  return { isEnabled: settings.boolean('picket.repair', false), scrubIntervalMs };
}

/** Undefined for an invalid value, which `readVoters` reports. */
export function votersMaxOf(settings: Settings): VotersConfig['max'] | undefined {
  return VOTER_COUNTS.get(settings.text(VOTERS_KEY)?.toLowerCase() ?? 'off');
}

export function readVoters(settings: Settings): VotersConfig {
  const max = votersMaxOf(settings);
  if (max === undefined) settings.problem(VOTERS_KEY, 'must be 3, 5 or off');
  const delay = { fallback: 60_000, min: 1000, max: DAY_MS };
  return {
    max: max ?? 0,
    isEligible: settings.boolean('picket.voters.eligible', true),
    delayMs: settings.integer('picket.voters.delayMs', delay, 'milliseconds'),
  };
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
    settings.problem(VOTERS_KEY, `also needs ${missing.join(' and ')} (docs/operate/joining.md)`);
  }
  if (config.groups.size > 0) {
    settings.problem(VOTERS_KEY, 'needs a majority quorum; remove the group.N and weight.N lines');
  }
}
