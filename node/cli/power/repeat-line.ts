/**
 * Builds the command line that overrides a refusal: the same command plus the confirmation number.
 */
import process from 'node:process';
import type { Order } from '../../../firmware-host/host/power/orders.ts';
import { quoted } from '../../config/shell-word.ts';

export interface Typed {
  /** Undefined for the default file. */
  readonly configFile: string | undefined;
  /** The command was run with `sudo`. */
  readonly isSudo: boolean;
}

export function repeatCommand(
  { deed, sid, forMs, isNow }: Order,
  number: number,
  { configFile, isSudo }: Typed,
): string {
  const words = [
    isSudo ? 'sudo picket power' : 'picket power',
    deed,
    sid,
    `--for ${forMs / 1000}s`,
  ];
  if (isNow) words.push('--now');
  if (configFile !== undefined) words.push(`--config ${quoted(configFile)}`);
  return `${words.join(' ')} --anyway ${number}`;
}

/** Whether this process runs as root through `sudo`, so that the repeated command needs it too. */
export function isUnderSudo(uid = process.getuid?.(), env = process.env): boolean {
  const { SUDO_USER: user } = env;
  return uid === 0 && user !== undefined;
}
