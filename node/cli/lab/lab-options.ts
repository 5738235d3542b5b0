/** The names and options of `picket lab` and its subcommands. */
import { type Command, Option } from 'commander';
import { duration } from '../power/duration.ts';
import { wholeNumber } from '../whole-number.ts';
import type { LabRunOptions } from './run-options.ts';

export function addLabCommands(program: Command, end: (exitCode: number) => void): void {
  const lab = program
    .command('lab')
    .description('make boards fail under load, and report what happened');
  lab
    .command('list')
    .description('list the scenarios that come with Picket')
    .option('--json', 'print them as JSON, with their lessons', false)
    .action(async (options: { json: boolean }) => {
      const { runList } = await import('./lab-command.ts');
      end(await runList(options));
    });
  lab
    .command('show')
    .description('print a scenario, or the mistakes in its file')
    .argument('<scenario>', 'its name, or a YAML file')
    .action(async (scenario: string) => {
      const { runShow } = await import('./lab-command.ts');
      end(await runShow(scenario));
    });
  lab
    .command('run')
    .description('run scenarios, and write a report of each')
    .argument('[scenario...]', 'names, or YAML files')
    .option('--all', 'run every scenario that comes with Picket', false)
    .addOption(
      new Option('--boards <kind>', 'the kind of board; virtual ones need root')
        .choices(['processes', 'virtual', 'real'])
        .default('processes'),
    )
    .option('--seed <n>', 'repeat the plan of an earlier run', wholeNumber(0, 2 ** 32 - 1))
    .option('--other <path>', 'the folder or tarball of another version, for an upgrade')
    .option('--reports <directory>', 'where the reports go', '.')
    .option(
      '--patience <time>',
      'how long to wait for an election or a board (default: 60s; real boards: 5m)',
      duration(1000, 3_600_000),
    )
    .option('--json', 'print the record of each run as one line of JSON', false)
    .option('--inventory <file>', 'real boards: the output of ansible-inventory --list')
    .option('--addresses <host:port,...>', 'real boards: their client ports')
    .option(
      '--power <file>',
      "real boards: switch by relays, with this board's zoo.cfg; else by hand",
    )
    .action(async (scenarios: string[], options: LabRunOptions) => {
      const { runLab } = await import('./lab-command.ts');
      end(await runLab(scenarios, options));
    });
  lab
    .command('clean')
    .description('remove what runs that were killed have left behind')
    .action(async () => {
      const { runClean } = await import('./lab-command.ts');
      end(await runClean());
    });
}
