/**
 * `picket restore BACKUP`: verifies and shows a backup, then makes it the data of this board's
 * stopped server. The previous data is kept, as with `picket set-aside`.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { offersClientTls } from '../../../common/config/keys/secure-port-keys.ts';
import { loadConfigFile, readConfig, readConfigText } from '../../../common/config/load-config.ts';
import { isMembershipKey } from '../../../common/config/membership.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { playbookCommand } from '../../../common/config/remedies.ts';
import { readBytesIfExists, readFileBytes } from '../../../common/config/text-file.ts';
import { decodeAccess } from '../../../common/formats/access-document.ts';
import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { printableLines } from '../../../core/printable.ts';
import { errorCode } from '../../../core/system-error.ts';
import { ACCESS_PATH } from '../../../core/tree/access-znodes.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { ownerKind } from '../../../core/tree/owner.ts';
import { CONFIG_PATH } from '../../../core/tree/special-znodes.ts';
import { isEnsembleIdText } from '../../../core/zab/identity.ts';
import { skipEpochs } from '../../../core/zab/leader/epoch-choice.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import {
  type BackupSummary,
  isBackupFile,
  isInDataDirectory,
  restoreBackup,
  verifyBackup,
} from '../../../storage/apache/backup-file.ts';
import { NotApacheDataError } from '../../../storage/apache/errors.ts';
import { makeDirectory } from '../../../storage/log/data-dir.ts';
import { StorageError } from '../../../storage/log/errors.ts';
import { MY_ID_FILE_NAME } from '../../../storage/log/layout.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { replaceFileSync } from '../../../storage/log/replace-file.ts';
import { isFile } from '../../../storage/offline/config-directories.ts';
import { readFormerData } from '../../../storage/offline/former-data.ts';
import {
  predictStart,
  predictStartAfter,
  readLocalState,
} from '../../../storage/offline/start-prediction.ts';
import { requireEpochsLeft } from '../../../storage/offline/write-picket-data.ts';
import { otherVoters } from '../../../storage/replica/start-decision.ts';
import { isWritable, setLines, writeEdit } from '../../management/board/config-editor.ts';
import {
  describeHold,
  lockHoldMs,
  refuseEarlierCommand,
  startOwnServer,
  stopOwnServer,
  whileLocked,
} from '../../management/board/managed-server.ts';
import { describeReplacement, refuseMemberAddress } from '../../management/board/new-card.ts';
import { askYesOrNo } from '../../management/command/ask.ts';
import { CommandError } from '../../management/command/command-error.ts';
import type { Progress } from '../../management/command/progress.ts';
import { warn } from '../../management/command/report.ts';
import { runTool } from '../../management/command/tool-errors.ts';
import { explainDenial } from '../common/sudo-advice.ts';
import { accessLines } from '../recover/access-text.ts';
import { locateKnownMembers } from '../recover/survey.ts';
import { describeReconfiguration } from '../storage/import-command.ts';
import { listBackups } from './backup-names.ts';
import { describeBackup } from './backup-text.ts';
import { type ManagedOptions, ManagedRestore } from './managed-restore.ts';
import { checkDirectories, checkTarget, replaceData } from './restore-target.ts';
import { planClosing, recordClosing } from './restored-access.ts';
import { closeTree, endSessions, longestSessionMs, planRestoredState } from './restored-state.ts';

export interface RestoreOptions extends ManagedOptions {
  readonly config: string;
  readonly sid?: number;
  readonly manageServices?: boolean;
  readonly clientsStopped?: boolean;
  readonly join?: string;
  readonly forgetMembers?: boolean;
  readonly newEnsemble: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

interface VerifiedBackup {
  readonly file: string;
  readonly backup: BackupSummary;
  readonly members: readonly ServerSpec[];
  readonly access: readonly string[];
  readonly isOpen: boolean;
  readonly isEmpty: boolean;
  /** Znodes outside /zookeeper, except ephemeral ones, which vanish without anyone's mistake. */
  readonly persistentZnodes: number;
}

const NAME_A_BACKUP = `Name a backup file. To convert ZooKeeper's data, use ${picket('import')}`;

const ELSEWHERE = 'restore into an empty dataDir and dataLogDir; fencing tokens then start lower';

const NO_FORMER_DATA = `
This board has no data from after the backup. If the ensemble has been restored or recovered since
then, repeat this command with --min-epoch: see ${helpCommand('operate/backup#fencing-tokens')}.`;

export function runRestore(source: string | undefined, options: RestoreOptions): Promise<number> {
  return runTool('restore', async (progress) => {
    if (options.join !== undefined) return await joinRestore(options.join, source, options);
    if (source === undefined) throw invocationError('the backup is missing', NAME_A_BACKUP);
    requireReadable(source);
    if (fs.statSync(source).isDirectory()) {
      await showLastBackups(source, progress);
      if (options.dryRun) return ExitCode.ok;
      // The operator must choose, because the newest backup may have been taken after the ensemble
      // lost its data and started with an empty tree.
      throw invocationError(`${source} is a directory`, 'Name one backup, the same on every board');
    }
    const verified = await verify(source, progress);
    show(verified);
    const { backup, members } = verified;
    requireEpochsLeft(skipEpochs(backup.epoch), 'this backup');
    if (options.dryRun) return ExitCode.ok;
    const edit = options.forgetMembers ? planWithoutMembers(options.config) : undefined;
    const config = loadOwnConfig(options, edit?.bytes);
    requireEpochsLeft(
      skipEpochs(readFormerData(config).epoch),
      "this board's former data",
      ELSEWHERE,
    );
    if (await wouldServeAlone(config, options))
      await refuseMemberAddress(config, [...members, ...(edit?.former ?? [])], backup.ensembleId);
    const { manageServices } = options;
    const isManaged = manageServices && config.mode !== 'standalone';
    const restore = isManaged ? await ManagedRestore.create(config, options) : undefined;
    const others = (await restore?.survey())?.survivors ?? [];
    const closing = verified.isOpen
      ? planClosing(config, backup, restore !== undefined, others)
      : null;
    if (closing !== null) print(closing);
    const load = async (): Promise<DataTree> => {
      const tree = await loadTree(source, config, progress);
      if (closing === null) return tree;
      closeTree(tree);
      await recordClosing(config);
      return tree;
    };
    if (manageServices) checkDirectories(config);
    if (restore !== undefined) {
      restore.checkSource();
      if (!options.yes) await confirm('Stop the ensemble, and replace its data with this backup?');
      writeMissingId(config);
      await restore.fromBackup(backup, load);
      return ExitCode.ok;
    }
    if (!manageServices) for (const warning of await checkTarget(config)) warn(warning);
    if (!options.newEnsemble) refuseJoinedBoard(config);
    predictStartAfter(config, 'restored', options.newEnsemble);
    const { sid, dataDir } = config;
    if (!options.yes)
      await confirm(
        `Restore it as the data of server ${sid}, and set aside any data in ${dataDir}?`,
      );
    if (manageServices) await stopOwnServer(config);
    const tree = await load();
    if (!options.clientsStopped) {
      const holdMs = lockHoldMs(config, longestSessionMs(config, tree));
      print(describeHold(holdMs));
      await whileLocked(config, () => delay(holdMs));
    }
    const former = readFormerData(config);
    const state = planRestoredState(config, backup, former, closing !== null, options.minEpoch);
    endSessions(tree);
    if (edit !== undefined) {
      writeEdit(edit);
      print(`removed   the former members from ${edit.file}`);
    }
    await replaceData(config, tree, state, print);
    print(`restored  ${config.dataDir}, for server ${config.sid}; read back and compared`);
    if (backup.sessions > 0)
      print(`sessions  ended; without their ephemeral znodes, the digest is ${tree.digest.text}`);
    print(`epoch     ${state.acceptedEpoch + 1} or higher for new writes`);
    if (former.epoch < backup.epoch && options.minEpoch === undefined) print(NO_FORMER_DATA);
    if (manageServices) await startOwnServer(config);
    else {
      const reconfiguration = edit ? [] : describeReconfiguration(tree);
      print(['', describeNextStep(config), ...reconfiguration].join('\n'));
    }
    return ExitCode.ok;
  });
}

/** The lines are deleted, not commented out, so that joining boards get the same ids again. */
function planWithoutMembers(file: string) {
  const denial = explainDenial(file, false);
  if (denial !== undefined) throw new CommandError(denial);
  const { config, settings } = readConfig(readConfigText(file), { file });
  const refuse = (problem: string) => new CommandError(`--forget-members: ${problem}`);
  if (config.installation === 'ansible')
    throw refuse(`the playbooks manage this board; use ${playbookCommand('restore')}`);
  if (config.dynamicConfigFile !== undefined)
    throw refuse(`first remove dynamicConfigFile from ${file}`);
  if (!isWritable({ file })) throw refuse(`cannot change ${file}; run this command with sudo`);
  // The other members may only be switched off, and would then serve beside this one.
  if (otherVoters(config, readLocalState(config)).length > 0)
    throw refuse("this board still has its ensemble's data; use --manage-services instead");
  const memberKeys = Array.from(settings.entries(), ([key]) => key).filter(isMembershipKey);
  const keys = [...memberKeys, 'picket.voters', 'standaloneEnabled'];
  const bytes = setLines(readFileBytes(file), Object.fromEntries(keys.map((key) => [key, null])));
  return { file, bytes, former: config.servers };
}

/** With --manage-services, a member that has lost its data takes the backup's members. */
async function wouldServeAlone(config: PeerConfig, options: RestoreOptions): Promise<boolean> {
  if (config.mode === 'standalone') return true;
  if (config.servers.length > 1) return false;
  const { servers } = await locateKnownMembers(config);
  return servers.length === 1 && !(options.manageServices && 'reason' in predictStart(config));
}

async function joinRestore(
  id: string,
  source: string | undefined,
  options: RestoreOptions,
): Promise<number> {
  const remedy = 'Use the command that picket restore --manage-services has printed';
  if (source !== undefined || !options.manageServices || !isEnsembleIdText(id))
    throw invocationError(
      '--join takes an ensemble id and --manage-services, and no backup',
      remedy,
    );
  const config = loadOwnConfig(options);
  if (config.mode === 'standalone')
    throw CommandError.multiline(
      [
        'this board is not a member of an ensemble, so finish the restore without it first.',
        ...describeReplacement(config),
      ].join('\n'),
    );
  checkDirectories(config);
  const restore = await ManagedRestore.create(config, options);
  if (!options.yes) await confirm(`Stop server ${config.sid}, and replace its data?`);
  writeMissingId(config);
  await restore.join(id);
  return ExitCode.ok;
}

/** With --sid, `myid` may be missing. */
function writeMissingId({ dataDir, sid }: PeerConfig): void {
  const file = path.join(dataDir, MY_ID_FILE_NAME);
  makeDirectory(new OsDisk(), dataDir);
  if (!fs.existsSync(file)) replaceFileSync(new OsDisk(), file, `${sid}\n`);
}

async function loadTree(file: string, config: PeerConfig, progress: Progress): Promise<DataTree> {
  const { tree, warnings } = await restoreBackup(
    file,
    { mustMatchDigests: true, onProgress: (_file, fraction) => progress.show('loading', fraction) },
    listConfiguredSchemes(config),
  );
  progress.clear();
  for (const warning of warnings) warn(warning);
  return tree;
}

/** Each restored server takes its members from its own file, and joins leave the files unequal. */
function refuseJoinedBoard({ file, servers }: PeerConfig): void {
  if (servers.length < 2 || !/^# Added by picket (init|invite|join)\b/m.test(readConfigText(file)))
    return;
  throw invocationError(
    "after picket join, the boards' server lines can differ, so a restore could split the ensemble",
    'Nothing was changed. Add --manage-services, which keeps the members. Or give all boards the ' +
      'same lines, and pass --new-ensemble. If no board has its data any more, add ' +
      `--forget-members: see ${helpCommand('operate/backup#when-all-cards-are-lost')}`,
  );
}

function listConfiguredSchemes(config: PeerConfig): string[] {
  return [
    ...(config.sasl.jaasFile === undefined ? [] : ['sasl']),
    ...(offersClientTls(config) ? ['x509'] : []),
    ...((config.digestAlgorithm ?? 'sha1') === 'sha1' ? [] : ['digest']),
  ];
}

function describeNextStep(config: PeerConfig): string {
  return config.mode === 'standalone'
    ? `Start the server, or make it an ensemble with ${picket('init')}.`
    : 'Restore the same file on every other member, if any, and then start the servers.';
}

function print(text: string): void {
  process.stdout.write(`${printableLines(text)}\n`);
}

function invocationError(problem: string, remedy: string): CommandError {
  return new CommandError(problem, ExitCode.invalidInvocation, remedy);
}

function requireReadable(file: string): void {
  try {
    fs.accessSync(file, fs.constants.R_OK);
  } catch (error) {
    if (errorCode(error) === 'EACCES')
      throw new CommandError(`permission denied for ${file}`, ExitCode.denied, 'Use sudo');
    if (!['ENOENT', 'ENOTDIR'].includes(errorCode(error))) throw error;
    throw invocationError(`${file} does not exist`, 'Name a backup file by its full name');
  }
}

async function verify(file: string, progress: Progress): Promise<VerifiedBackup> {
  requireReadable(file);
  if (!isBackup(file)) throw invocationError(`${file} is not a backup`, NAME_A_BACKUP);
  if (isInDataDirectory(file))
    throw invocationError(`${file} is in a data directory of ZooKeeper`, NAME_A_BACKUP);
  let text = '';
  let document: Uint8Array | null | undefined;
  let isEmpty = true;
  let persistentZnodes = 0;
  const onProgress = (fraction: number): void => progress.show('verifying', fraction);
  const backup = await verifyBackup(file, onProgress, (node) => {
    if (node.path === CONFIG_PATH) text = Buffer.from(node.data ?? []).toString();
    if (node.path === ACCESS_PATH) document = node.data && Buffer.from(node.data);
    if (/^\/?$|^\/zookeeper(\/|$)/.test(node.path)) return;
    isEmpty = false;
    if (ownerKind(node.ephemeralOwner) !== 'session') persistentZnodes += 1;
  }).finally(() => progress.clear());
  const members = parseConfiguration(text)?.servers ?? [];
  const access = accessLines(document);
  const isOpen = document === undefined || decodeAccess(document)?.closed === false;
  return { file, backup, members, access, isOpen, isEmpty, persistentZnodes };
}

function show({ file, backup, access, isEmpty }: VerifiedBackup): void {
  process.stdout.write(describeBackup(file, backup));
  print(access.join('\n'));
  if (isEmpty) warn(`${file} is empty: it has no znodes outside /zookeeper`);
}

function isBackup(file: string): boolean {
  try {
    return isFile(file) && isBackupFile(file);
  } catch (error) {
    if (!(error instanceof NotApacheDataError && file.endsWith('.tar.gz'))) throw error;
    const command = `tar -xOzf ${shellQuote(file)} --wildcards '*/snapshot.*' >tree.backup`;
    throw invocationError(`${file} is an archive`, `Extract the backup from it: ${command}`);
  }
}

/**
 * Shows each ensemble's last backup, and the last one before it lost more than half of its znodes.
 * That reads all of them: the loss may be days old, and a file's size does not reveal it.
 */
async function showLastBackups(directory: string, progress: Progress): Promise<void> {
  const lastShown = new Map<string | null, VerifiedBackup>();
  for (const { name, ensembleId } of listBackups(fs.readdirSync(directory))) {
    try {
      const verified = await verify(path.join(directory, name), progress);
      const later = lastShown.get(ensembleId);
      if (later !== undefined && verified.persistentZnodes <= 2 * later.persistentZnodes) continue;
      show(verified);
      if (later !== undefined) warn(describeLoss(verified, later));
      print('');
      lastShown.set(ensembleId, verified);
    } catch (error) {
      const isDenied = error instanceof CommandError && error.exitCode === ExitCode.denied;
      const isKnown = error instanceof StorageError || error instanceof CommandError;
      if (isDenied || !isKnown) throw error;
      warn(error.problem);
    }
  }
  if (lastShown.size > 0) return;
  throw invocationError(`${directory} has no intact backup named picket-*.backup`, NAME_A_BACKUP);
}

function describeLoss(earlier: VerifiedBackup, later: VerifiedBackup): string {
  return (
    `the number of persistent znodes fell from ${earlier.persistentZnodes} to ` +
    `${later.persistentZnodes} after this backup. If that was a mistake, bring a subtree back ` +
    `while the ensemble serves: ${picket('revert PATH --backup')} ${shellQuote(earlier.file)}`
  );
}

/** On a new disk, --sid stands in for the missing `myid`. `planned` stands in for zoo.cfg. */
function loadOwnConfig({ config: file, sid }: RestoreOptions, planned?: Buffer): PeerConfig {
  const denial = explainDenial(file, false);
  if (denial !== undefined) throw new CommandError(denial);
  const readText = (name: string): Buffer | string | undefined => {
    const text = planned && name === file ? planned : readBytesIfExists(name);
    if (text !== undefined || sid === undefined || path.basename(name) !== MY_ID_FILE_NAME)
      return text;
    warn(`${name} is missing; assuming that it contains ${sid}, as given with --sid`);
    return String(sid);
  };
  const { config } = loadConfigFile(file, { readText });
  refuseEarlierCommand(config);
  if (sid === undefined || sid === config.sid) return config;
  const idFile = path.join(config.dataDir, MY_ID_FILE_NAME);
  const problem = `${idFile} contains ${config.sid}, not ${sid}`;
  throw invocationError(problem, 'Correct it, or omit --sid');
}

async function confirm(question: string): Promise<void> {
  if (!process.stdin.isTTY)
    throw invocationError(
      'nothing was changed',
      'To restore this backup without a terminal, pass --yes',
    );
  if (await askYesOrNo(question)) return;
  throw invocationError('the restore was not confirmed', 'Nothing was changed');
}
