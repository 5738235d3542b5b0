/** Checks who may reconfigure the ensemble, and which member list is in force. */
import { authenticatesServers, isReconfigurable } from '../../../common/config/config-text.ts';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import { describeOverride, withMembers } from '../../../common/config/members-in-force.ts';
import { warnOfVoterCount } from '../../../common/config/membership.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { findServer, sidsWithRole } from '../../../core/zab/membership/configuration.ts';
import { storedInForce } from '../../../core/zab/membership/configurations.ts';
import { findMoves } from '../../../server/runtime/moved-servers.ts';
import { tryReadStoredMembership } from '../../../storage/offline/picket-data.ts';
import { clusterTlsRemedy } from './exposures.ts';

const KEY = 'reconfigEnabled';

export function checkReconfigAccess({ config, settings }: ConfigReadResult): void {
  if (!isReconfigurable(config)) return;
  if (config.skipAcl) settings.warn(KEY, 'with skipACL, any client can replace the members');
  if (authenticatesServers(config)) return;
  const risk =
    'servers do not authenticate each other, so any process at the address of a member ' +
    'can replace the members';
  settings.warn(KEY, `${risk}; ${clusterTlsRemedy(config)}`);
}

/** Returns the configuration that the server would run with. */
export async function checkStoredMembers({
  config,
  settings,
}: ConfigReadResult): Promise<PeerConfig> {
  const stored = config.dataDir === '' ? null : tryReadStoredMembership(config);
  const inForce = isReconfigurable(config) ? storedInForce(config, stored) : null;
  for (const sid of config.power.keys()) {
    const [fileHost, host] = [config, inForce ?? config].map((it) => findServer(it, sid)?.host);
    if (
      host === undefined ||
      fileHost === undefined ||
      host.toLowerCase() === fileHost.toLowerCase()
    )
      continue;
    const problem = `is not used while server ${sid} is on ${host} but this file lists ${fileHost}`;
    settings.warn(`picket.power.${sid}`, `${problem}; update it together with server.${sid}`);
  }
  const voters = sidsWithRole((inForce ?? config).servers, 'participant').length;
  // From three voters on, their number is the leader's choice.
  if (config.voters.max > 0 && (voters === 1 || voters === 2))
    warnOfVoterCount(settings, 'picket.voters', voters);
  if (inForce === null) return config;
  const override = describeOverride(config, inForce);
  if (override !== null) settings.warn(KEY, override);
  const moves = await findMoves(config, inForce.servers);
  const servers = inForce.servers.map(
    (it) => moves.find((move) => move.stored === it)?.inFile ?? it,
  );
  return withMembers(config, { ...inForce, servers });
}
