/** What an operator is told about data that does not fit the ensemble, with commands to paste. */
import path from 'node:path';
import type { PeerConfig } from '../config/peer-config.ts';
import { quoted } from '../config/shell-word.ts';
import { serversText } from '../core/boards/domains.ts';
import type { ZabPeer } from '../core/zab/peer.ts';

export function lostWritesAdvice(config: PeerConfig, after: string): string {
  const { dataDir, dataLogDir } = config;
  const logDir = dataLogDir === dataDir ? '' : ` --log-dir ${quoted(path.resolve(dataLogDir))}`;
  const list = `picket log dump ${quoted(path.resolve(dataDir))}${logDir} --after ${after}`;
  const rejoin = `To join without them: ${setAside(config)}`;
  return `Its data is unchanged. To list them: ${list} . ${rejoin}`;
}

/** Why foreign servers keep this one from serving; null if none does. */
export function foreignDataReason(
  config: Pick<PeerConfig, 'file'>,
  peer: Pick<ZabPeer, 'ensembleId' | 'foreignServers' | 'isOutvoted'>,
): string | null {
  const { ensembleId, foreignServers } = peer;
  if (foreignServers.length === 0) return null;
  const ids = [...new Set(foreignServers.map((server) => server.ensembleId))].join(' and ');
  const others = `that of ${serversText(foreignServers.map(({ sid }) => sid))} to ${ids}`;
  // Without a majority on either side, a command for this server could set the right data aside.
  const remedy = peer.isOutvoted
    ? `to keep the data and join empty, stop this server and run: ${setAside(config)}`
    : 'start the other servers to see which data is misplaced, then run picket set-aside there';
  const own = `${peer.isOutvoted ? 'another ensemble,' : 'ensemble'} ${ensembleId?.id}`;
  return `its data belongs to ${own}, and ${others}; ${remedy}`;
}

function setAside({ file }: Pick<PeerConfig, 'file'>): string {
  return `picket set-aside ${quoted(path.resolve(file))}`;
}
