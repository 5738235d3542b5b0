/** The names and options of the commands that read and write data directories. */
import { type Command, InvalidArgumentError } from 'commander';
import { SID_MAX } from '../../core/tree/sessions/session-id-generator.ts';
import type { LogOptions } from '../log/log-command.ts';
import { wholeNumber } from '../whole-number.ts';
import type { ExportOptions } from './export-command.ts';
import type { ImportOptions } from './import-command.ts';

const TARGET = "a peer's dataDir, or one file of it or of ZooKeeper's";

export function addStorageCommands(program: Command, end: (exitCode: number) => void): void {
  program
    .command('import')
    .description('turn the data of an Apache ZooKeeper server into those of a peer')
    .argument('<source>', "the server's zoo.cfg, its dataDir, or a backup from /commands/snapshot")
    .option('--to <place>', "the peer's dataDir or zoo.cfg; by default what the source names")
    .option('--to-log-dir <directory>', "the peer's dataLogDir, where it is another one")
    .option('--log-dir <directory>', "the server's dataLogDir, where it is another one")
    .option('--sid <n>', 'which server of its ensemble the peer will be', wholeNumber(0, SID_MAX))
    .option('--log-is-complete', 'the log is complete as found, even if no log file is there')
    .option('--ignore-digests', 'accept a tree that differs from the digests in the log')
    .action(async (source: string, options: ImportOptions) => {
      const { runImport } = await import('./import-command.ts');
      end(await runImport(source, options));
    });

  program
    .command('export')
    .description('turn the data of a peer into those of an Apache ZooKeeper server')
    .argument('<source>', "the peer's zoo.cfg, or its dataDir; the peer must not run")
    .requiredOption('--to <place>', "the server's dataDir or zoo.cfg")
    .option('--log-dir <directory>', "the peer's dataLogDir, where it is another one")
    .action(async (source: string, options: ExportOptions) => {
      const { runExport } = await import('./export-command.ts');
      end(await runExport(source, options));
    });

  const log = program.command('log').description('look into the files of a peer, which may run');
  log
    .command('dump')
    .description('print every record')
    .argument('<path>', TARGET)
    .option('--log-dir <directory>', "the peer's dataLogDir, where it is another one")
    .option('--after <zxid>', 'only the transactions after this zxid, such as 0x200000003', zxid)
    .option('--json', 'one object a line')
    .action(async (target: string, options: LogOptions) => {
      const { runDump } = await import('../log/log-command.ts');
      end(await runDump(target, options));
    });
  log
    .command('verify')
    .description('say what is whole, torn or damaged')
    .argument('<path>', TARGET)
    .option('--log-dir <directory>', "the peer's dataLogDir, where it is another one")
    .option('--json', 'one object for all')
    .action(async (target: string, options: LogOptions) => {
      const { runVerify } = await import('../log/log-command.ts');
      end(await runVerify(target, options));
    });
  log
    .command('wear')
    .description('say what is written to the card, and how long it will last')
    .argument('<path>', "the peer's zoo.cfg, or its dataDir")
    .option('--log-dir <directory>', "the peer's dataLogDir, where it is another one")
    .option('--json', 'one object for all')
    .action(async (target: string, options: LogOptions) => {
      const { runWear } = await import('../log/log-command.ts');
      end(await runWear(target, options));
    });
}

function zxid(text: string): number {
  if (/^0x[0-9a-f]+$/i.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidArgumentError('Write a zxid in hexadecimal, such as 0x200000003.');
}
