/** Checks the age and the place of the ensemble's backups, if any server is set up to take them. */
import fs from 'node:fs';
import { type Findings, finding } from '../../admin/health/finding.ts';
import { formatAge } from '../../core/boards/board-format.ts';
import { formatServers } from '../../core/boards/domains.ts';
import {
  DEFAULT_DIRECTORY,
  ELSEWHERE_REMEDY,
  hasDefaultSettings,
  SKIPPED_MARKER,
} from '../../management/board/backup-timer.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import type { Survey } from '../../management/members/survey.ts';
import { type BackupTimes, readLastBackup } from '../../server/last-backup.ts';
import { listBackups } from '../backup/backup-names.ts';

/** The same limit as in the alert PicketBackupOld. */
const AGE_MS_MAX = 2 * 86_400_000;
const REMEDY =
  'read journalctl -u picket-backup on that board, and take a backup. If it is to take no more ' +
  'backups, see docs/operate/backup.md, "Monitoring"';

export function* backupFindings({ config, unit }: LocalServer, { views }: Survey): Findings {
  if (unit !== undefined) yield* skippedFindings(views.get(config.sid)?.ensembleId);
  const timesBySid = new Map<number, BackupTimes>();
  const stored = config.dataDir === '' ? undefined : readLastBackup(config.dataDir);
  if (stored?.seconds) timesBySid.set(config.sid, stored);
  for (const [sid, { lastBackupSeconds: seconds, lastExternalBackupSeconds: external }] of views) {
    if (seconds !== undefined) timesBySid.set(sid, { seconds, externalSeconds: external });
  }
  if (timesBySid.size === 0) return;
  // Up to 0.4.0, servers do not report the place, and refuse their own disk by default.
  const findLatest = (field: keyof BackupTimes) =>
    Array.from(timesBySid, ([sid, it]) => ({ sid, seconds: it[field] ?? it.seconds })).reduce(
      (a, b) => (b.seconds > a.seconds ? b : a),
    );
  const [latest, external] = [findLatest('seconds'), findLatest('externalSeconds')];
  const [age, externalAge] = [latest, external].map(({ seconds }) => formatIfOld(seconds));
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
    yield finding('note', 'backup', text, ELSEWHERE_REMEDY);
  } else if (externalAge !== undefined) {
    // The default backups of the other boards must not hide that these have stopped.
    const { sid } = external;
    const text = `the latest known backup off the cards, from server ${sid}, is ${externalAge}`;
    yield finding('warning', 'backup', text, REMEDY);
  }
}

function* skippedFindings(ensembleId: string | undefined): Findings {
  if (!fs.existsSync(SKIPPED_MARKER) || !hasDefaultSettings()) return;
  const ids = listBackups(fs.readdirSync(DEFAULT_DIRECTORY)).map((it) => it.ensembleId);
  const earlier = [...new Set(ids)].filter((it) => ensembleId && it !== null && it !== ensembleId);
  const patterns = earlier.map((id) => `${DEFAULT_DIRECTORY}/*-${id}-*.backup`).join(' ');
  const remedy = patterns
    ? `unless you need them, delete earlier ensembles' backups: sudo sh -c 'rm ${patterns}'`
    : `free up space, or ${ELSEWHERE_REMEDY}`;
  const text = "this board's last daily backup was skipped, because it would have crowded the card";
  yield finding('warning', 'backup', text, remedy);
}

function formatIfOld(seconds: number): string | undefined {
  const ageMs = Date.now() - 1000 * seconds;
  if (Math.abs(ageMs) <= AGE_MS_MAX) return undefined;
  return ageMs > 0 ? `${formatAge(ageMs)} old` : `dated ${formatAge(-ageMs)} in the future`;
}
