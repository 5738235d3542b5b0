/** The package's daily backups: their settings, their timer and their default place. */

import fs from 'node:fs';
import path from 'node:path';
import { playbookCommand } from '../../../common/config/remedies.ts';
import { readTextIfExists } from '../../../common/config/text-file.ts';
import { readOrEmpty } from '../../../common/formats/optional-files.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { replaceFileSync } from '../../../storage/log/replace-file.ts';
import { CommandError } from '../command/command-error.ts';
import { BACKUP_TIMER, querySystemd } from './systemd.ts';

export const BACKUP_SETTINGS = '/etc/picket/backup.env';
/** Outside dataDir, which the server's user owns and a purge deletes. */
export const DEFAULT_DIRECTORY = '/var/backups/picket';
export const DEFAULT_KEEP = 3;
/** Exists while the latest attempt lacked space. It is empty, so that it fits on a full disk. */
export const SKIPPED_MARKER = path.join(DEFAULT_DIRECTORY, '.skipped');
export const ELSEWHERE_REMEDY =
  'mount a USB stick or a share on one board, and run there: sudo picket backup DIRECTORY --daily';
/** Keep even the comment: the default is recognized in existing files by this exact text. */
export const DEFAULT_SETTINGS = `# The default of picket init and join. See docs/operate/backup.md.
PICKET_BACKUP_DIR=${DEFAULT_DIRECTORY}
PICKET_BACKUP_KEEP=${DEFAULT_KEEP}
PICKET_BACKUP_OPTIONS=--allow-same-disk
`;

const OPTIONS_LINE = /^\s*PICKET_BACKUP_OPTIONS\s*=\s*(["']?)(.*?)\1\s*$/;
const DIRECTORY_LINE = /^\s*PICKET_BACKUP_DIR\s*=\s*(["']?)(.*?)\1\s*$/;
const CONTINUED_LINE = /^([^#;\n].*)\\\r?\n/gm;

export function createDefaultDirectory(): void {
  fs.mkdirSync(DEFAULT_DIRECTORY, { recursive: true, mode: 0o700 });
}

export function hasDefaultSettings(): boolean {
  return readTextIfExists(BACKUP_SETTINGS) === DEFAULT_SETTINGS;
}

/** The directory to which the timer writes, as far as this user can tell. */
export function readBackupDirectory(): string {
  const lines = readOrEmpty(BACKUP_SETTINGS).replace(CONTINUED_LINE, '$1').split(/\r?\n/);
  // systemd uses the last assignment.
  return lines.flatMap((line) => DIRECTORY_LINE.exec(line)?.[2] ?? []).at(-1) || DEFAULT_DIRECTORY;
}

export function writeSettings(text: string): void {
  replaceFileSync(new OsDisk(), BACKUP_SETTINGS, text, { permissions: 0o644 });
}

/** As `systemctl is-enabled` prints it, such as `masked`. Empty if there is no such timer. */
export function readTimerState(): string {
  return querySystemd('is-enabled', BACKUP_TIMER).text.replace('not-found', '');
}

/** The text of backup.env for `picket backup --daily`. It keeps the user's other lines. */
export function planSettings(
  directory: string,
  keep: number | undefined,
  allowsSameDisk: boolean,
): string {
  const refuse = (problem: string): CommandError => new CommandError(`--daily: ${problem}`);
  const state = readTimerState();
  if (state === '') throw refuse(`${BACKUP_TIMER} is missing; install the Debian package`);
  if (state.startsWith('masked'))
    throw refuse(`the timer is masked; first run sudo systemctl unmask ${BACKUP_TIMER}`);
  // Between double quotes, systemd gives these characters a meaning.
  if (/["\\$`\p{Cc}]/u.test(directory))
    throw refuse('use a directory without quotes, backslashes and dollar signs');
  if (/^\/(usr|boot|efi|etc)(\/|$)/.test(fs.realpathSync(directory)))
    throw refuse(`${directory} is read-only for the timer; use a directory below /mnt`);
  const old = hasDefaultSettings() ? '' : (readTextIfExists(BACKUP_SETTINGS) ?? '');
  if (old.startsWith('# Written by the Ansible collection'))
    throw refuse(
      'the playbooks manage the timer; set picket_backup_timer_dir in the inventory, and run: ' +
        playbookCommand('site'),
    );
  const isDefault = directory === DEFAULT_DIRECTORY && keep === DEFAULT_KEEP && allowsSameDisk;
  if (isDefault && old === '') return DEFAULT_SETTINGS;
  const added = [
    `PICKET_BACKUP_DIR="${directory}"`,
    ...(keep === undefined ? [] : [`PICKET_BACKUP_KEEP=${keep}`]),
  ];
  const nameOf = (line: string): string | undefined => line.split('=')[0]?.trim();
  const kept = old
    .replace(CONTINUED_LINE, '$1')
    .split(/\r?\n/)
    .filter((line) => line !== '' && !added.map(nameOf).includes(nameOf(line)));
  return [...withSameDisk(kept, allowsSameDisk), ...added, ''].join('\n');
}

/**
 * Edits the options in place, because systemd uses only the last assignment. An inherited
 * --allow-same-disk would fill the card while the new disk is not mounted.
 */
function withSameDisk(lines: readonly string[], isAllowed: boolean): string[] {
  const flag = '--allow-same-disk';
  const edited = lines.flatMap((line) => {
    const [, quote, value] = OPTIONS_LINE.exec(line) ?? [];
    if (value === undefined) return line;
    const own = value.replaceAll(flag, '').trim();
    const options = isAllowed ? `${own} ${flag}` : own;
    return own === '' ? [] : `PICKET_BACKUP_OPTIONS=${quote}${options}${quote}`;
  });
  const needsLine = isAllowed && !edited.some((line) => OPTIONS_LINE.test(line));
  return needsLine ? [...edited, `PICKET_BACKUP_OPTIONS=${flag}`] : edited;
}
