/**
 * The subcommands of `picket` with their arguments and options. `--help`, the man page and the
 * shell completion are all made from this one description.
 */
import { Argument, Command } from 'commander';
import { OFF_MS_MAX, OFF_MS_MIN } from '../../firmware-host/host/power/orders.ts';
import type { BenchOptions } from './bench/bench-command.ts';
import type { BoardOptions } from './board/board-command.ts';
import { endWithOutput } from './closed-output.ts';
import { addLabCommands } from './lab/lab-options.ts';
import { addMqttCommands } from './mqtt/mqtt-options.ts';
import { packageVersion } from './package-files.ts';
import { duration } from './power/duration.ts';
import type { Action, PowerOptions } from './power/power-command.ts';
import type { SpareOptions } from './spare/spare-command.ts';
import type { StatusOptions } from './status/status-command.ts';
import type { MembersOptions } from './storage/members-command.ts';
import { addStorageCommands } from './storage/storage-options.ts';
import { addUpCommand } from './up/up-options.ts';
import { usageError } from './usage-error.ts';
import { wholeNumber } from './whole-number.ts';

/**
 * `name` is the command as it is typed. `end` gets the exit code of the subcommand that has run.
 */
export function commandLine(name: string, end: (exitCode: number) => void): Command {
  const program = new Command(name)
    .description('A ZooKeeper-compatible coordination service for single-board computers')
    .version(packageVersion())
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({ outputError: (text, write) => write(usageError(text)) })
    .hook('preAction', (_program, command) => {
      // A peer must go on when the reader of its log ends.
      if (!['server', 'host', 'up'].includes(command.name())) endWithOutput();
    });

  program
    .command('server')
    .description('run one peer in the foreground')
    .argument('<file>', 'the configuration, a zoo.cfg')
    .action(async (file: string) => {
      const { runServer } = await import('./daemon/server-command.ts');
      end(await runServer(file));
    });

  program
    .command('host')
    .description('run a peer, watch over it, and do for its board what it cannot do itself')
    .argument('<file>', 'the configuration of the peer, a zoo.cfg')
    .option('--watch', 'start no peer: it has a service of its own', false)
    .action(async (file: string, options: { watch: boolean }) => {
      const { runHost } = await import('./daemon/host-command.ts');
      end(await runHost(file, options));
    });

  program
    .command('check')
    .description('say what is wrong with a configuration')
    .argument('<file>', 'the configuration, a zoo.cfg')
    .action(async (file: string) => {
      const { runCheck } = await import('./check/check-command.ts');
      end(await runCheck(file));
    });

  program
    .command('setting')
    .description('print values of a configuration, one a line, for scripts')
    .argument('<file>', 'the configuration, a zoo.cfg')
    .argument('<key...>', 'a key that is not set gives an empty line')
    .action(async (file: string, keys: string[]) => {
      const { runSetting } = await import('./check/setting-command.ts');
      end(runSetting(file, keys));
    });

  program
    .command('members')
    .description('say with which servers a peer has to agree, and why')
    .argument('<file>', 'the configuration, a zoo.cfg')
    .option('--forget', 'forget those it last served with: they are lost for good', false)
    .action(async (file: string, options: MembersOptions) => {
      const { runMembers } = await import('./storage/members-command.ts');
      end(await runMembers(file, options));
    });

  program
    .command('set-aside')
    .description("move a stopped server's data aside, so that it joins its ensemble empty")
    .argument('<file>', 'the configuration, a zoo.cfg')
    .action(async (file: string) => {
      const { runSetAside } = await import('./storage/set-aside-command.ts');
      end(await runSetAside(file));
    });

  program
    .command('board')
    .description('say how this board is')
    .argument('[file]', 'the zoo.cfg of its peer, for the rules and the medium of the journal')
    .option('--json', 'print what is known as JSON', false)
    .option('--clear', 'forget why peers of this board have stopped', false)
    .action(async (file: string | undefined, options: BoardOptions) => {
      const { runBoard } = await import('./board/board-command.ts');
      end(await runBoard(file, options));
    });

  addUpCommand(program, end);

  program
    .command('status')
    .description('say how the boards of an ensemble are')
    .option('--server <host:port,...>', 'any of its servers', 'localhost:2181')
    .option('--facts', 'say also which model, memory, disks and network each board has', false)
    .option('--json', 'print what is known as JSON', false)
    .action(async (options: StatusOptions) => {
      const { runStatus } = await import('./status/status-command.ts');
      end(await runStatus(options));
    });

  program
    .command('spare')
    .description('say whether the others can do without a board')
    .argument('<board>', 'its host name, or the number of its server')
    .option('--server <host:port,...>', 'any server of the ensemble', 'localhost:2181')
    .option('--json', 'print what is known as JSON', false)
    .action(async (board: string, options: SpareOptions) => {
      const { runSpare } = await import('./spare/spare-command.ts');
      end(await runSpare(board, options));
    });

  withPowerOptions(program.command('power')).action(
    async (action: Action, board: string | undefined, options: PowerOptions) => {
      const { runPower } = await import('./power/power-command.ts');
      end(await runPower(action, board, options));
    },
  );

  addMqttCommands(program, end);
  addStorageCommands(program, end);
  addLabCommands(program, end);

  program
    .command('cli')
    .description('talk to a server, as zkCli.sh does')
    .usage('-server host:port[,host:port] [-timeout ms] [-r] [cmd args]')
    // The options are zkCli's, with one dash, so that module parses them itself.
    .argument('[args...]')
    .allowUnknownOption()
    .passThroughOptions()
    .helpOption(false)
    .action(async (args: string[]) => {
      const { runCli } = await import('./shell/cli-command.ts');
      end(await runCli(args));
    });

  withBenchOptions(program.command('bench')).action(
    async (loads: string[], options: BenchOptions) => {
      const { runBench } = await import('./bench/bench-command.ts');
      end(await runBench(loads, options));
    },
  );

  return program;
}

function withPowerOptions(command: Command): Command {
  return command
    .description('switch the power of a board, through the host of this one')
    .addArgument(new Argument('<action>', 'what to do').choices(['status', 'off', 'on', 'cycle']))
    .argument('[board]', 'its host name, or the number of its server')
    .option(
      '--for <time>',
      'when the power returns, like 30s, 10m or 2h (default: 10m; cycle: 5s)',
      duration(OFF_MS_MIN, OFF_MS_MAX),
    )
    .option('--now', 'pull the plug: the board is not shut down before', false)
    .option('--anyway <number>', 'the number that a refusal gave', wholeNumber(0, 9999))
    .option('--config <file>', 'the zoo.cfg of the peer on this board', '/etc/picket/zoo.cfg')
    .option('--json', 'print what is known as JSON', false);
}

function withBenchOptions(command: Command): Command {
  return command
    .description('measure how fast a running ensemble is')
    .argument('[load...]', 'write, create, read, mixed or watch; all of them unless given')
    .option('--server <host:port,...>', 'the servers to put load on', 'localhost:2181')
    .option('--connections <n>', 'connections in all', wholeNumber(1, 10_000), 16)
    .option('--outstanding <n>', 'unanswered requests a connection', wholeNumber(1, 1000), 16)
    .option('--size <bytes>', 'data of a znode', wholeNumber(0, 1_000_000), 100)
    .option('--duration <seconds>', 'measured time of each load', wholeNumber(1, 86_400), 5)
    .option(
      '--rate <n>',
      'n requests a second, whatever comes back; latency counts from when each was due',
      wholeNumber(1, 10_000_000),
    )
    .option('--json', 'print the results as JSON', false);
}
