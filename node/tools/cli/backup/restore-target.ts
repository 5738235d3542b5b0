/** Checks that `picket restore` may replace a server's data, and replaces it. */

import fs from 'node:fs';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { listInterfaces } from '../../../common/names/interfaces.ts';
import type { LookupError } from '../../../common/names/lookup-error.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { verifierOf } from '../../../core/zab/membership/configuration.ts';
import type { QuorumVerifier } from '../../../core/zab/quorum-verifier.ts';
import { explainUnchecked, probeNamedPort } from '../../../server/ensemble/probe-port.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { inspectDataDirs } from '../../../storage/log/data-dir.ts';
import {
  ImportUnfinishedError,
  JournalMissingError,
  RecoveryUnfinishedError,
} from '../../../storage/log/errors.ts';
import { journalDirectoryOf, snapshotDirectoryOf } from '../../../storage/log/layout.ts';
import { lockOwner } from '../../../storage/log/lock/lock-file.ts';
import { expectStopped, readMembersInForce } from '../../../storage/offline/picket-data.ts';
import { isLinkOrMount, lockAndSetAside } from '../../../storage/offline/set-aside.ts';
import { type InitialState, writePicketData } from '../../../storage/offline/write-picket-data.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { createEnsembleProbe } from '../spare/ensemble-probe.ts';

/** Changes nothing. Resolves to warnings, or rejects with the reason to refuse the restore. */
export async function checkTarget(config: PeerConfig): Promise<string[]> {
  if (lockOwner(config.dataDir) !== undefined) {
    const remedy = 'Stop the server and run this command again, or add --manage-services';
    throw new CommandError(`a server is using ${config.dataDir}`, ExitCode.dataDirInUse, remedy);
  }
  expectStopped(config);
  checkDirectories(config);
  if (config.mode === 'standalone') return [];
  // Either the stored address of a server or the one in zoo.cfg may be outdated, so try both.
  const stored = readMembersInForce(config);
  const memberships = stored === null ? [config] : [stored, config];
  const all = memberships.flatMap(({ servers }) => servers);
  const warnings = await Promise.all(
    memberships.map((it) => checkOtherServers(config, [...all, ...it.servers], verifierOf(it))),
  );
  return [...new Set(warnings.flat())];
}

/** Changes nothing, and also works while the server runs. */
export function checkDirectories(config: PeerConfig): void {
  isInterrupted(config);
  const linked = foldersOf(config).find((it) => fs.existsSync(it) && isLinkOrMount(it));
  if (linked !== undefined) {
    const problem = `${linked} is a link or a mount point, which a restore cannot replace`;
    const remedy =
      `Run ${picket('set-aside')}, then remove the link or unmount the disk. ` +
      'To keep using that disk, point dataDir or dataLogDir at it';
    throw new CommandError(problem, ExitCode.dataDir, remedy);
  }
}

/** Sets the old data aside and writes the tree. */
export async function replaceData(
  config: PeerConfig,
  tree: DataTree,
  state: InitialState,
  print: (line: string) => void,
): Promise<void> {
  if (!isInterrupted(config)) {
    for (const target of lockAndSetAside(config).targets) print(`set aside ${target}`);
    // An empty folder is not set aside, and would count as existing data.
    for (const folder of foldersOf(config)) if (fs.existsSync(folder)) fs.rmdirSync(folder);
  }
  await writePicketData(config, config.sid, tree, state);
}

/**
 * Detects an interrupted restore, whose leftovers `writePicketData` removes. Throws StorageError.
 */
export function isInterrupted(config: PeerConfig): boolean {
  try {
    inspectDataDirs(config);
    return false;
  } catch (error) {
    if (error instanceof ImportUnfinishedError) return true;
    // An unfinished `picket recover` does not matter, because the restore replaces its data.
    if (error instanceof RecoveryUnfinishedError) return false;
    // Setting aside tells an interrupted move, which it finishes, from a disk that is not mounted.
    if (error instanceof JournalMissingError) return false;
    throw error;
  }
}

function foldersOf(config: PeerConfig): string[] {
  return [snapshotDirectoryOf(config), journalDirectoryOf(config)];
}

/**
 * Refuses if the ensemble is running. A restored server has a vote, so restoring it while others
 * have newer data could lose acknowledged writes. Of two lines for one server, the last counts.
 */
async function checkOtherServers(
  config: PeerConfig,
  listed: PeerConfig['servers'],
  verifier: QuorumVerifier,
): Promise<string[]> {
  const servers = [...new Map(listed.map((it) => [it.sid, it])).values()];
  const ensemble = createEnsembleProbe({ ...config, servers });
  const results = await Promise.all(servers.map(({ sid }) => ensemble.probe(sid)));
  // Also probe the election ports, because a server line need not name the client port.
  const ports = await Promise.all(
    servers.map((it) => probeNamedPort({ host: it.host, port: it.electionPort })),
  );
  const running = servers.filter((_, i) => results[i]?.isResponding || ports[i] === 'open');
  // `isOnline` is null unless the ensemble has a leader.
  const isServing = results.some(({ isOnline }) => isOnline !== null);
  const runningSids = running.map(({ sid }) => sid);
  if (isServing || verifier.containsQuorum(new Set(runningSids))) {
    const state = isServing ? 'the ensemble is serving' : 'a quorum of the voters is running';
    throw new CommandError(
      `${state}, and restoring one member could lose acknowledged writes`,
      ExitCode.rejected,
      'To restore the whole ensemble, stop all servers first, or pass --manage-services. To ' +
        `repair only this server, run ${picket('set-aside')} and start it`,
    );
  }
  const unchecked = servers.flatMap(({ sid }, index): [number, LookupError][] => {
    const port = ports[index];
    return sid !== config.sid && typeof port === 'object' && port.isUnfinished ? [[sid, port]] : [];
  });
  // A card may be restored on a machine without a network, which cannot check addresses either.
  const problem = listInterfaces().length > 0 ? explainUnchecked(unchecked) : null;
  const possibleSids = new Set([...runningSids, ...unchecked.map(([sid]) => sid)]);
  if (problem !== null && verifier.containsQuorum(possibleSids))
    throw new CommandError(problem, ExitCode.rejected);
  return running.map(
    ({ sid, host }) =>
      `server ${sid} (${host}) is running. Unless it has been restored, stop and restore it too`,
  );
}
