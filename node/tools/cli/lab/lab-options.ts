/** Command-line definition of `picket lab` and its subcommands. */
import { type Command, Option } from 'commander';
import { addConnectionOptions } from '../../management/connection/connection-options.ts';
import { durationParser } from '../common/duration.ts';
import { wholeNumber } from '../common/whole-number.ts';
import type { LabRunOptions } from './run-options.ts';

export function addLabCommands(program: Command, setExitCode: (exitCode: number) => void): void {
  const example = (args: string): string => `\nExample:\n  picket lab ${args}`;
  const lab = program
    .command('lab')
    .description('inject faults into an ensemble under load and report the results')
    .addHelpText('after', example('run leader-unplugged'));
  lab
    .command('list')
    .description('list the bundled scenarios')
    .option('--json', 'print the list as JSON, with descriptions', false)
    .addHelpText('after', example('list'))
    .action(async (options: { json: boolean }) => {
      const { runList } = await import('./lab-command.ts');
      setExitCode(await runList(options));
    });
  lab
    .command('show')
    .description('validate a scenario and print it')
    .argument('<scenario>', 'scenario name or YAML file')
    .addHelpText('after', example('show split-brain > my-scenario.yaml'))
    .action(async (scenario: string) => {
      const { runShow } = await import('./lab-command.ts');
      setExitCode(await runShow(scenario));
    });
  const run = lab
    .command('run')
    .description('run scenarios and write an HTML report for each')
    .argument('[scenario...]', 'scenario names or YAML files')
    .option('--all', 'run all bundled scenarios that end by themselves', false)
    .addOption(
      new Option('--boards <kind>', 'kind of board; virtual boards need root')
        .choices(['processes', 'virtual', 'real'])
        .default('processes'),
    )
    .option('--seed <n>', 'seed, to repeat an earlier run', wholeNumber(0, 2 ** 32 - 1))
    .option('--other <path>', 'directory or tarball of another Picket version, for upgrades')
    .option('--reports <directory>', 'directory for the reports', '.')
    .option(
      '--patience <time>',
      'timeout for an election or a board start (default: 60s; real boards: 5m)',
      durationParser(1000, 3_600_000),
    )
    .option('--json', 'print the record of each run as one line of JSON', false)
    .option('--inventory <file>', 'real boards: output of ansible-inventory --list')
    .option('--addresses <host:port,...>', 'real boards: client addresses')
    .option(
      '--power <file>',
      "real boards: this board's zoo.cfg, to switch power by relays instead of by hand",
    )
    .option('--allow-data', 'real boards: run pull-any-plug beside your own znodes')
    .addHelpText('after', example('run split-brain --seed 7 --reports reports'))
    .action(async (scenarios: string[], options: LabRunOptions) => {
      const { runLab } = await import('./lab-command.ts');
      setExitCode(await runLab(scenarios, options));
    });
  addConnectionOptions(run.optionsGroup('Real boards that need TLS or a login:'), ['tls', 'login']);
  lab
    .command('clean')
    .description('remove the processes and files left by killed runs')
    .addHelpText('after', example('clean'))
    .action(async () => {
      const { runClean } = await import('./lab-command.ts');
      setExitCode(await runClean());
    });
}
