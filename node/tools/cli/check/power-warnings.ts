/** `picket check` warnings for power control settings that would otherwise fail only when used. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { statOf } from '../../../common/formats/optional-files.ts';
import { accessErrorCode } from '../../../storage/log/denied-access.ts';

/** These folders are on the host agent's PATH, but may be missing from the user's. */
const SYSTEM_FOLDERS = ['/usr/local/sbin', '/usr/sbin', '/sbin'];
/** The default poweroff program. It is required only if power control is configured. */
const DEFAULT_PROGRAM = 'systemctl';

export function powerWarnings(config: PeerConfig): string[] {
  const { file, power, host, servers, clusterKeyFile } = config;
  const lines: string[] = [];
  const [program] = host.poweroff;
  const isNeeded = power.size > 0 || program !== DEFAULT_PROGRAM;
  if (program !== undefined && isNeeded && !isInstalled(program)) {
    const remedy = 'specify a program that shuts down this board';
    lines.push(`${file}: picket.host.poweroff: there is no program ${program}; ${remedy}`);
  }
  if (power.size > 0 && servers.length > 1 && clusterKeyFile === undefined) {
    const problem =
      'without picket.cluster.keyFile, a host agent cannot switch the power of another board';
    lines.push(
      `${file}: picket.power: ${problem}: see ${helpCommand('hardware/host-agent#authorization')}`,
    );
  }
  for (const [sid, line] of power) {
    if (line.driver !== 'lcus' || !line.port.startsWith('/dev/serial/by-id/')) continue;
    const problem =
      'an LCUS relay has no serial number, so other USB devices can get this name too';
    const remedy = 'use its name in /dev/serial/by-path';
    lines.push(`${file}: picket.power.${sid}: ${problem}; ${remedy}`);
  }
  return lines;
}

function isInstalled(program: string): boolean {
  const { PATH = '' } = process.env;
  const folders = [...PATH.split(path.delimiter), ...SYSTEM_FOLDERS];
  const files = program.includes('/') ? [program] : folders.map((it) => path.join(it, program));
  return files.some(isExecutable);
}

function isExecutable(file: string): boolean {
  return statOf(file)?.isFile() === true && accessErrorCode(file, fs.constants.X_OK) === '';
}
