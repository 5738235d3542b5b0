/** `picket completion`: prints the bash completion that the Debian package installs. */
import process from 'node:process';
import type { Command } from 'commander';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { generateBashCompletion } from './bash-completion.ts';

export function runCompletion(picket: Command): number {
  process.stdout.write(generateBashCompletion(picket));
  return ExitCode.ok;
}
