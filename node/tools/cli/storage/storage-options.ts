/** Defines the commands that read and write data directories. */

import type { Command } from 'commander';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { SID_MAX } from '../../../core/tree/sessions/session-id-generator.ts';
import { addConfigArgument } from '../common/config-option.ts';
import { checkWhen } from '../common/when.ts';
import { wholeNumber } from '../common/whole-number.ts';
import type { LogOptions } from '../log/log-command.ts';
import type { ExportOptions } from './export-command.ts';
import type { ImportOptions } from './import-command.ts';

const TARGET_HELP = 'a zoo.cfg, a Picket dataDir, a backup, or one Picket or ZooKeeper data file';

export function addStorageCommands(
  program: Command,
  setExitCode: (exitCode: number) => void,
): void {
  const example = (args: string): string => `\nExample:\n  picket ${args}`;

  program
    .command('import')
    .description('convert Apache ZooKeeper data or a backup to Picket data')
    .argument('<source>', "ZooKeeper's zoo.cfg or dataDir, or a backup from /commands/snapshot")
    .option(
      '--to <place>',
      'target dataDir or zoo.cfg (default: the dataDir in the source zoo.cfg)',
    )
    .option('--to-log-dir <directory>', 'target dataLogDir, if separate from dataDir')
    .option('--log-dir <directory>', 'source dataLogDir, if separate from dataDir')
    .option('--sid <n>', 'server id of the target', wholeNumber(0, SID_MAX))
    .option('--log-is-complete', 'assume that no log file is missing, even if there are none')
    .option('--ignore-digests', 'accept a tree that differs from the digests in the log')
    .addHelpText('after', example('import /etc/zookeeper/conf/zoo.cfg --to /var/lib/picket'))
    .action(async (source: string, options: ImportOptions) => {
      const { runImport } = await import('./import-command.ts');
      setExitCode(await runImport(source, options));
    });

  addConfigArgument(program.command('export'), 'source', 'zoo.cfg or dataDir of a stopped server')
    .description('convert Picket data to an Apache ZooKeeper data directory')
    .requiredOption('--to <place>', 'target dataDir or zoo.cfg')
    .option('--log-dir <directory>', 'source dataLogDir, if separate from dataDir')
    .option('--json', 'print the result as JSON', false)
    .addHelpText('after', '\nTo save a subtree of a running ensemble as text, use picket dump.')
    .addHelpText('after', example('export /var/lib/picket --to /var/lib/zookeeper'))
    .action(async (source: string, options: ExportOptions) => {
      const { runExport } = await import('./export-command.ts');
      setExitCode(await runExport(source, options));
    });

  const log = program
    .command('log')
    .description('inspect the journal and snapshots (safe on a running server)')
    .addHelpText('after', example('log verify /var/lib/picket'));
  addConfigArgument(log.command('dump'), 'path', TARGET_HELP)
    .description('print every record')
    .option('--log-dir <directory>', 'the dataLogDir, if separate from dataDir')
    .option(
      '--after <when>',
      'print only transactions after this zxid or time, such as 0x200000003 or 10m',
      checkWhen,
    )
    .option('--json', 'print one JSON object per line')
    .addHelpText('after', example('log dump /var/lib/picket --after 0x200000003'))
    .action(async (target: string, options: LogOptions) => {
      const { runDump } = await import('../log/log-command.ts');
      setExitCode(await runDump(target, options));
    });
  addConfigArgument(log.command('verify'), 'path', TARGET_HELP)
    .description('check each file and report it as whole, torn or damaged')
    .option('--log-dir <directory>', 'the dataLogDir, if separate from dataDir')
    .option('--json', 'print the report as JSON')
    .addHelpText('after', example('log verify /var/lib/picket --json'))
    .action(async (target: string, options: LogOptions) => {
      const { runVerify } = await import('../log/log-command.ts');
      setExitCode(await runVerify(target, options));
    });
  addConfigArgument(log.command('wear'), 'path', "the server's zoo.cfg or dataDir")
    .description('show the write volume and estimate the remaining life of the disk')
    .option('--log-dir <directory>', 'the dataLogDir, if separate from dataDir')
    .option('--json', 'print the report as JSON')
    .addHelpText('after', example(`log wear ${CONFIG_DEFAULT}`))
    .action(async (target: string, options: LogOptions) => {
      const { runWear } = await import('../log/log-command.ts');
      setExitCode(await runWear(target, options));
    });
}
