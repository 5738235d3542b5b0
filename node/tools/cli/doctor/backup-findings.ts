/** Checks that the ensemble has backups, and their age and place. */
import fs from 'node:fs';
import path from 'node:path';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { boardCommand, playbookCommand } from '../../../common/config/remedies.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { formatAge } from '../../../core/boards/board-format.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { BACKUP_AGE_MS_MAX } from '../../../server/ensemble/health/own-problems.ts';
import { type BackupTimes, readLastBackup } from '../../../server/main/last-backup.ts';
import { detectVolatileStorage } from '../../../storage/log/file-system.ts';
import {
  BACKUP_SETTINGS,
  DEFAULT_DIRECTORY,
  DEFAULT_KEEP,
  ELSEWHERE_REMEDY,
  hasDefaultSettings,
  readTimerState,
  SKIPPED_MARKER,
} from '../../management/board/backup-timer.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import { BACKUP_TIMER, BACKUP_UNIT, querySystemd } from '../../management/board/systemd.ts';
import type { Survey } from '../../management/members/survey.ts';
import { listBackups } from '../backup/backup-names.ts';

const RETRY = `sudo systemctl start ${BACKUP_UNIT}`;
const REMEDY =
  'read journalctl -u picket-backup on that board, and take a backup. If it is to take no more ' +
  `backups, see ${helpCommand('operate/backup#monitoring')}`;
const OWN_REMEDY = `read journalctl -u picket-backup, fix the cause, and run: ${RETRY}`;

export function* backupFindings({ config, unit }: LocalServer, { views }: Survey): Findings {
  const hasTimer = unit !== undefined && readTimerState() === 'enabled';
  const wasSkipped = unit !== undefined && fs.existsSync(SKIPPED_MARKER) && hasDefaultSettings();
  const hasFailed = hasTimer && !wasSkipped && hasUnitFailed();
  if (wasSkipped) yield* skippedFindings(views.get(config.sid)?.ensembleId);
  if (hasFailed) yield finding('warning', 'backup', "this board's last backup failed", OWN_REMEDY);
  if (hasTimer && /^(inactive|failed)$/.test(querySystemd('is-active', BACKUP_TIMER).text)) {
    const text = 'the backup timer is enabled, but not running, so it takes no backups';
    yield finding('warning', 'backup', text, `sudo systemctl start ${BACKUP_TIMER}`);
  }
  const timesBySid = new Map<number, BackupTimes>();
  const stored = config.dataDir === '' ? undefined : readLastBackup(config.dataDir);
  if (stored?.seconds) timesBySid.set(config.sid, stored);
  for (const [sid, { lastBackupSeconds: seconds, lastExternalBackupSeconds: external }] of views) {
    if (seconds !== undefined) timesBySid.set(sid, { seconds, externalSeconds: external });
  }
  const isOnlyCandidate = [...timesBySid.keys()].every((sid) => sid === config.sid);
  if (unit !== undefined && views.has(config.sid) && isOnlyCandidate)
    yield* timerFindings(config, timesBySid.size > 0);
  if (timesBySid.size === 0) return;
  // A stored record without a place is from a release that refused the board's own disk.
  const findLatest = (field: keyof BackupTimes) =>
    Array.from(timesBySid, ([sid, it]) => ({ sid, seconds: it[field] ?? it.seconds })).reduce(
      (a, b) => (b.seconds > a.seconds ? b : a),
    );
  const [latest, external] = [findLatest('seconds'), findLatest('externalSeconds')];
  const [age, externalAge] = [latest, external].map(({ seconds }) => formatIfOld(seconds));
  // The backups of the other boards must not hide that this one's have stopped.
  const ownAge = stored?.seconds ? formatIfOld(stored.seconds) : undefined;
  if (hasTimer && !wasSkipped && !hasFailed && age === undefined && ownAge !== undefined)
    yield finding('warning', 'backup', `this board's latest backup is ${ownAge}`, OWN_REMEDY);
  if (latest.seconds === 0) {
    const servers = formatServers([...timesBySid.keys()]);
    const text = `the backup timer of ${servers} has taken no backup yet`;
    yield finding('warning', 'backup', text, REMEDY);
  } else if (age !== undefined) {
    const text = `the latest known backup, from server ${latest.sid}, is ${age}`;
    yield finding('warning', 'backup', text, REMEDY);
  } else if (external.seconds === 0) {
    const text =
      "no known backup is off the boards' own cards, so what destroys them loses all data";
    const isManaged = config.installation === 'ansible';
    yield finding('note', 'backup', text, isManaged ? describeTurningOn(config) : ELSEWHERE_REMEDY);
  } else if (externalAge !== undefined) {
    // The default backups of the other boards must not hide that these have stopped.
    const { sid } = external;
    const text = `the latest known backup off the cards, from server ${sid}, is ${externalAge}`;
    yield finding('warning', 'backup', text, REMEDY);
  }
}

/** Masking the timer opts out. */
function* timerFindings(config: PeerConfig, hasBackup: boolean): Findings {
  if (path.resolve(config.file) !== CONFIG_DEFAULT || readTimerState() !== 'disabled') return;
  // Other installations never had them by default, and may be backed up from another machine.
  const severity = config.installation === 'init' && !hasBackup ? 'warning' : 'note';
  const text = 'daily backups are off on this board, and no other server reports a backup';
  yield finding(severity, 'backup', text, describeTurningOn(config));
}

function describeTurningOn(config: PeerConfig): string {
  if (config.installation === 'ansible')
    return `mount a disk, set picket_backup_timer_dir, and run: ${playbookCommand('site')}`;
  if (fs.existsSync(BACKUP_SETTINGS)) return `sudo systemctl enable --now ${BACKUP_TIMER}`;
  if (detectVolatileStorage(DEFAULT_DIRECTORY) !== null) return ELSEWHERE_REMEDY;
  const words = `backup ${DEFAULT_DIRECTORY} --daily --keep ${DEFAULT_KEEP} --allow-same-disk`;
  return `run on each board: ${boardCommand(config, words)}`;
}

function* skippedFindings(ensembleId: string | undefined): Findings {
  const ids = listBackups(fs.readdirSync(DEFAULT_DIRECTORY)).map((it) => it.ensembleId);
  const earlier = [...new Set(ids)].filter((it) => ensembleId && it !== null && it !== ensembleId);
  const patterns = earlier.map((id) => `${DEFAULT_DIRECTORY}/*-${id}-*.backup`).join(' ');
  const remedy = patterns
    ? `unless you need them, delete earlier ensembles' backups: sudo sh -c 'rm ${patterns}'`
    : `free up space, or ${ELSEWHERE_REMEDY}`;
  const text = "this board's last daily backup was skipped, because it would have crowded the card";
  yield finding('warning', 'backup', text, remedy);
}

function hasUnitFailed(): boolean {
  return querySystemd('show', '--value', '-p', 'ActiveState', BACKUP_UNIT).text === 'failed';
}

function formatIfOld(seconds: number): string | undefined {
  const ageMs = Date.now() - 1000 * seconds;
  if (Math.abs(ageMs) <= BACKUP_AGE_MS_MAX) return undefined;
  return ageMs > 0 ? `${formatAge(ageMs)} old` : `dated ${formatAge(-ageMs)} in the future`;
}
