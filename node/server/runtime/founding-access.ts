/** With `picket.access=new`, the first transaction of an ensemble closes it. */
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { EMPTY_ACCESS, encodeDocument } from '../../common/formats/access-document.ts';
import { picket } from '../../common/formats/command-text.ts';
import { listSubnets } from '../../common/names/interfaces.ts';
import { formatServers } from '../../core/boards/domains.ts';
import type { Log } from '../../core/log-sink.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';

/** Whether this server would close the ensemble if it became its leader now. */
export function isUndecided(config: PeerConfig, zab: Pick<ZabPeer, 'history'>): boolean {
  return config.logins.access === 'new' && zab.history.last === 0;
}

/** The first access document, or null if the ensemble must stay open. */
export function buildFoundingDocument(
  config: PeerConfig,
  unenforcingSids: readonly number[],
  log: Log,
): Buffer | null {
  if (unenforcingSids.length > 0) {
    log.warn(
      `the ensemble stays open, because ${formatServers(unenforcingSids)} cannot refuse ` +
        `strangers; once all servers run this version, run ${picket('access close', true)}`,
    );
    return null;
  }
  const entries = config.keys['picket.access.founding'] ?? [];
  const allowed = [...new Set(entries.flatMap((it) => (it === 'subnet' ? listSubnets() : it)))];
  log.info('closing the new ensemble', { allowed: allowed.join() });
  return encodeDocument({ ...EMPTY_ACCESS, closed: true, allowed });
}
