/** Operator advice, with ready-to-paste commands, for data that does not match the ensemble. */
import path from 'node:path';
import type { PeerConfig } from '../config/peer-config.ts';
import { serversText } from '../core/boards/domains.ts';
import type { ZabPeer } from '../core/zab/peer.ts';
import { shellQuote } from '../formats/shell-quote.ts';

export function lostWritesAdvice(config: PeerConfig, after: string): string {
  const { dataDir, dataLogDir } = config;
  const logDir = dataLogDir === dataDir ? '' : ` --log-dir ${shellQuote(path.resolve(dataLogDir))}`;
  const list = `picket log dump ${shellQuote(path.resolve(dataDir))}${logDir} --after ${after}`;
  const rejoin = `To rejoin without them: ${setAside(config)}`;
  return `Its data is unchanged. To list the lost writes: ${list} . ${rejoin}`;
}

/** Explains why servers from another ensemble keep this one from serving; null if none do. */
export function foreignDataReason(
  config: Pick<PeerConfig, 'file'>,
  peer: Pick<ZabPeer, 'ensembleId' | 'foreignServers' | 'isOutvoted'>,
): string | null {
  const { ensembleId, foreignServers } = peer;
  if (foreignServers.length === 0) return null;
  const ids = [...new Set(foreignServers.map((server) => server.ensembleId))].join(' and ');
  const sids = foreignServers.map(({ sid }) => sid);
  const others = `the data of ${serversText(sids)} belongs to ${ids}`;
  // Without a majority on either side, suggesting a command could set the wrong data aside.
  const remedy = peer.isOutvoted
    ? `to archive the data and rejoin empty, stop this server and run: ${setAside(config)}`
    : 'start the other servers to see which data is misplaced, then run picket set-aside there';
  const own = `${peer.isOutvoted ? 'another ensemble,' : 'ensemble'} ${ensembleId?.id}`;
  return `this server's data belongs to ${own}, and ${others}; ${remedy}`;
}

function setAside({ file }: Pick<PeerConfig, 'file'>): string {
  return `picket set-aside ${shellQuote(path.resolve(file))}`;
}
