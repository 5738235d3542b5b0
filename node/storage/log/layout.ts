/**
 * The names and paths in a server's data directories. Tests compare every exported string with
 * the table in docs/reference/storage.md, and with the list that the Ansible playbooks use.
 */
import path from 'node:path';

export const JOURNAL_NAME = 'journal';
export const SNAPSHOTS_NAME = 'snapshots';
export const DIVERGED_NAME = 'diverged';
export const BOOTSTRAP_MARKER = 'initialize';
export const MY_ID_FILE_NAME = 'myid';
export const ENSEMBLE_FILE_NAME = 'ensemble';
export const SUPERSEDED_FILE_NAME = 'superseded';
export const VOTERS_FILE_NAME = 'voters';
export const LINEAGE_FILE_NAME = 'lineage';
export const HISTORY_FILE_NAME = 'fault-history';
export const LAST_BACKUP_FILE_NAME = 'last-backup';
export const SERVED_CONFIG_FILE_NAME = 'served-config';
export const POWER_FILE_NAME = 'picket-power.json';
/** The host agent listens here for commands. */
export const POWER_SOCKET = 'picket-power.sock';
/** The server listens here for the host agent. */
export const SERVER_SOCKET = 'picket-peer.sock';
/** The server serves root's commands here, as the super user, also at a connection limit. */
export const RESERVE_SOCKET = 'picket-reserve.sock';
/** Exists from locking the directory until a clean shutdown. */
export const CRASH_MARKER_NAME = 'picket.lock';
export const KERNEL_LOCK_NAME = 'picket.flock';
/** Staging directory of an import. The first server to start removes it. */
export const STAGING_NAME = 'picket.unfinished';
/** No server starts while this holds the plan of a `picket recover`: see recovery-file.ts. */
export const RECOVERY_PLAN_NAME = 'picket.recovery';
/** Followed by a dot and a number. */
export const SET_ASIDE_NAME = 'set-aside';
/** Where Apache ZooKeeper keeps its log and its snapshots. */
export const VERSION_DIRECTORY = 'version-2';

/** The folders whose files hold znodes, apart from those that were set aside. */
export const DATA_FOLDERS = [JOURNAL_NAME, SNAPSHOTS_NAME, DIVERGED_NAME, VERSION_DIRECTORY];

export interface DataDirs {
  readonly dataDir: string;
  /** The same as `dataDir` unless the journal has a dedicated disk. */
  readonly dataLogDir: string;
}

export function journalDirectoryOf({ dataLogDir }: Pick<DataDirs, 'dataLogDir'>): string {
  return path.join(dataLogDir, JOURNAL_NAME);
}

export function snapshotDirectoryOf({ dataDir }: Pick<DataDirs, 'dataDir'>): string {
  return path.join(dataDir, SNAPSHOTS_NAME);
}
