/**
 * `picket export SOURCE --to PLACE`: writes the tree of a stopped Picket server as an Apache
 * ZooKeeper data directory.
 */

import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { memberLines } from '../../../common/config/members-in-force.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { ownerKind } from '../../../core/tree/owner.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import { epochOf, formatZxid } from '../../../core/zxid.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { isApacheLog } from '../../../storage/apache/files.ts';
import { readApacheSnapshot } from '../../../storage/apache/snapshot-file.ts';
import { writeApacheSnapshot } from '../../../storage/apache/write-snapshot.ts';
import type { JournalHistory } from '../../../storage/log/journal/journal-reader.ts';
import { MY_ID_FILE_NAME, VERSION_DIRECTORY } from '../../../storage/log/layout.ts';
import { makePrivateDirectory, writePrivateFile } from '../../../storage/log/private-files.ts';
import { resolvePicketDirectories } from '../../../storage/offline/config-directories.ts';
import { readPicketData } from '../../../storage/offline/picket-data.ts';
import {
  stageAndPublish,
  stagingDirectoryOf,
  TargetExistsError,
} from '../../../storage/offline/staging.ts';
import { TreeCheck } from '../../../storage/offline/tree-check.ts';
import type { Epochs } from '../../../storage/offline/write-picket-data.ts';
import type { Progress } from '../../management/command/progress.ts';
import { warn } from '../../management/command/report.ts';
import { runTool } from '../../management/command/tool-errors.ts';

export interface ExportOptions {
  readonly to: string;
  readonly logDir?: string;
  readonly json: boolean;
}

/** `source` is the server's zoo.cfg or dataDir. Resolves to the exit code. */
export function runExport(source: string, options: ExportOptions): Promise<number> {
  return runTool('export', async (progress) => {
    const { tree, history } = readPicketData(resolvePicketDirectories(source, options.logDir));
    for (const damage of history.damagedSnapshots) warn(damage);
    for (const { problem } of history.skippedDamage) warn(`${problem}; no data is missing`);
    const { dataDir: target, dataLogDir } = resolvePicketDirectories(options.to, undefined);
    refuseOldLog(dataLogDir);
    const currentEpoch = Math.max(history.currentEpoch, epochOf(tree.lastZxid));
    const epochs = { currentEpoch, acceptedEpoch: Math.max(history.promisedEpoch, currentEpoch) };
    const idFile = path.join(target, MY_ID_FILE_NAME);
    const paths = [path.join(target, VERSION_DIRECTORY)];
    if (!fs.existsSync(idFile)) paths.unshift(idFile);
    const members = findMembers(history, tree);
    const dynamicFile = members === null ? undefined : path.join(target, members.name);
    if (dynamicFile !== undefined) paths.unshift(dynamicFile);
    await stageAndPublish(paths, async () => {
      const directory = stagingDirectoryOf(target);
      // The members and the id are no secret, and stay readable for ZooKeeper's user.
      if (members !== null)
        fs.writeFileSync(path.join(directory, members.name), members.text, { flush: true });
      await writeDataDirectory(path.join(directory, VERSION_DIRECTORY), tree, epochs, progress);
      fs.writeFileSync(path.join(directory, MY_ID_FILE_NAME), `${history.sid}\n`, { flush: true });
    });
    const format = options.json ? formatJson : formatReport;
    process.stdout.write(`${format(tree, currentEpoch, target, dynamicFile)}\n`);
    return ExitCode.ok;
  });
}

/**
 * The dynamicConfigFile of a reconfigured ensemble, or null. A pending reconfiguration counts if
 * the tree includes it, because the export also applies uncommitted transactions.
 */
function findMembers(
  { members }: JournalHistory,
  tree: DataTree,
): { name: string; text: string } | null {
  const pending = parseConfiguration(members?.pending ?? '');
  const isApplied = pending !== null && pending.configVersion <= tree.lastZxid;
  const last = isApplied ? pending : parseConfiguration(members?.committed ?? '');
  if (last === null) return null;
  const name = `zoo.cfg.dynamic.${last.configVersion.toString(16)}`;
  return { name, text: `${memberLines(last).join('\n')}\n` };
}

/** Refuses a target with transaction logs: ZooKeeper would apply them to the exported tree. */
function refuseOldLog(dataLogDir: string): void {
  const directory = path.join(dataLogDir, VERSION_DIRECTORY);
  const names = fs.existsSync(directory) ? fs.readdirSync(directory) : [];
  const log = names.find(isApacheLog);
  if (log !== undefined) throw new TargetExistsError(path.join(directory, log));
}

async function writeDataDirectory(
  directory: string,
  tree: DataTree,
  epochs: Epochs,
  progress: Progress,
): Promise<void> {
  makePrivateDirectory(directory);
  const snapshot = path.join(directory, `snapshot.${tree.lastZxid.toString(16)}`);
  let writtenBytes = 0;
  const onBytes = (count: number): void => {
    writtenBytes += count;
    progress.show('writing', writtenBytes / Math.max(writtenBytes, estimatedBytes(tree)));
  };
  writeApacheSnapshot(snapshot, tree, onBytes, epochs.currentEpoch);
  const check = new TreeCheck(tree, snapshot);
  let readBytes = 0;
  await readApacheSnapshot(snapshot, check, (count) => {
    readBytes += count;
    progress.show('reading it back', readBytes / writtenBytes);
  });
  check.finish();
  for (const [name, epoch] of Object.entries(epochs)) {
    writePrivateFile(path.join(directory, name), String(epoch));
  }
}

/** Estimates the file size from paths, data and per-znode overhead. */
function estimatedBytes(tree: DataTree): number {
  return tree.approximateDataSize + 76 * tree.nodeCount;
}

function formatJson(tree: DataTree, epoch: number, target: string, dynamicFile?: string): string {
  const { nodeCount: znodes, ephemeralsCount: ephemerals, sessions, digest, lastZxid } = tree;
  const counts = { znodes, ephemerals, sessions: sessions.size, ttlZnodes: countTtlZnodes(tree) };
  const state = { epoch, zxid: formatZxid(lastZxid), digest: digest.text };
  return JSON.stringify({ ...counts, ...state, target, dynamicConfigFile: dynamicFile }, null, 2);
}

function countTtlZnodes(tree: DataTree): number {
  return [...tree.transientNodes()].filter((it) => ownerKind(it.ephemeralOwner) === 'ttl').length;
}

function formatReport(tree: DataTree, epoch: number, target: string, dynamicFile?: string): string {
  const lines = [
    `tree      ${tree.nodeCount} znodes, ${tree.ephemeralsCount} of them ephemeral, ` +
      `${tree.sessions.size} sessions`,
    `state     epoch ${epoch}, zxid ${formatZxid(tree.lastZxid)}`,
    `digest    ${tree.digest.text}`,
    `wrote     ${target}; read back and compared`,
    '',
    'A standalone server can start now. For an ensemble, copy the directory to every server, each',
    'with its own myid, before starting any. Export from the server with the highest epoch and,',
    'among those, the highest zxid: only that server is sure to have all acknowledged writes.',
  ];
  if (dynamicFile !== undefined) {
    lines.push(
      'The ensemble has been reconfigured. Replace the server lines in zoo.cfg with:',
      `dynamicConfigFile=${dynamicFile}`,
    );
  }
  const ttlCount = countTtlZnodes(tree);
  if (ttlCount > 0) {
    lines.push(
      `There are ${ttlCount} TTL znodes: without -Dzookeeper.extendedTypesEnabled=true ZooKeeper`,
      'treats them as ephemerals without a session and deletes them at startup.',
    );
  }
  return lines.join('\n');
}
