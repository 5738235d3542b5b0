/** Defines `picket dump` and `picket apply`. */
import type { Command } from 'commander';
import {
  addConnectionOptions,
  serverOption,
} from '../../management/connection/connection-options.ts';
import { durationOption, HOUR_MS } from '../common/duration.ts';
import type { ApplyOptions } from './apply-command.ts';
import type { DumpOptions } from './dump-command.ts';

export function addDumpCommands(program: Command, setExitCode: (exitCode: number) => void): void {
  const add = (name: string, description: string, example: string): Command =>
    addConnectionOptions(
      program
        .command(name)
        .description(description)
        .argument('<path>', 'path of the znode')
        .addOption(serverOption('servers, and an optional /chroot').env('PICKET_SERVER'))
        .addOption(durationOption('--timeout', 'how long to wait for a server', '5s', 100, HOUR_MS))
        .addHelpText('after', `\nExample:\n  picket ${name} ${example}`),
      ['board', 'tls', 'login'],
    );

  add('dump', 'print a subtree as text, to edit it or keep it in git', '/config > config.yaml')
    .option('--acls', 'include ACLs, with their password hashes', false)
    .option('--ephemerals', 'include ephemeral znodes, which apply ignores', false)
    .action(async (path: string, options: DumpOptions) => {
      const { runDump } = await import('./dump-command.ts');
      setExitCode(await runDump(path, options));
    });

  add('apply', 'make a subtree match a dump, after showing the differences', '/config config.yaml')
    .argument('<file>', 'a dump or an export of the web UI, or - for standard input')
    .option('--delete', 'also delete the znodes that are not in the file', false)
    .option('--dry-run', 'only list every change that it would make', false)
    .option('--exit-code', 'like --dry-run, but exit with 52 if there is a change', false)
    .option('--yes', 'do not ask for confirmation', false)
    .action(async (path: string, file: string, options: ApplyOptions) => {
      const { runApply } = await import('./apply-command.ts');
      setExitCode(await runApply(path, file, options));
    });
}
