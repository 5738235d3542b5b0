/**
 * Defines the subcommands of `picket` with their arguments and options. `--help`, the man page and
 * the bash completion are all generated from these definitions.
 */

import fs from 'node:fs';
import process from 'node:process';
import { Argument, Command, Option } from 'commander';
import { OFF_MS_MAX, OFF_MS_MIN } from '../../../firmware-host/host/power/off-times.ts';
import { CONFIG_DEFAULT } from '../../common/config/default-config.ts';
import { DEFAULT_BASE } from '../../common/config/keys/mqtt-base.ts';
import { ExitCode } from '../../server/runtime/exit-codes.ts';
import {
  addConnectionOptions,
  type ConnectionOptions,
  serverOption,
} from '../management/connection/connection-options.ts';
import { packageVersion } from '../management/package-files.ts';
import { addAccessCommands } from './access/access-options.ts';
import { addBackupCommands } from './backup/backup-options.ts';
import type { BenchOptions } from './bench/bench-command.ts';
import type { BoardCommandOptions } from './board/board-command.ts';
import { addCertsCommand } from './certs/certs-options.ts';
import { addConfigArgument, addConfigOption, chooseConfig } from './common/config-option.ts';
import { durationOption, durationParser } from './common/duration.ts';
import { wholeNumber } from './common/whole-number.ts';
import { addConfigCommands } from './config/config-options.ts';
import type { DoctorOptions } from './doctor/doctor-command.ts';
import { addDumpCommands } from './dump/dump-options.ts';
import { addHelpCommand } from './help/help-options.ts';
import { addHistoryCommands } from './history/history-options.ts';
import { addLabCommands } from './lab/lab-options.ts';
import { addMembersCommand } from './members/members-options.ts';
import type { MqttOptions } from './mqtt/mqtt-command.ts';
import type { PowerCliAction, PowerCommandOptions } from './power/power-command.ts';
import { addRecoverCommand } from './recover/recover-options.ts';
import { addRestartCommand } from './restart/restart-options.ts';
import { addScriptCommands } from './script/script-options.ts';
import { addSetupCommands } from './setup/setup-options.ts';
import type { SpareOptions } from './spare/spare-command.ts';
import type { StatusOptions } from './status/status-command.ts';
import { addStorageCommands } from './storage/storage-options.ts';
import {
  BASE_PORT_DEFAULT,
  DIR_DEFAULT,
  PORT_MAX,
  SERVERS_DEFAULT,
  SERVERS_MAX,
} from './up/plan.ts';
import type { UpArguments } from './up/up-command.ts';
import { filterError } from './usage-errors.ts';

/**
 * `name` is the command as the user types it. `setExitCode` receives the subcommand's exit code.
 */
export function createProgram(name: string, setExitCode: (exitCode: number) => void): Command {
  const manualHelp = `
The manual:
  ${name} help --list
  ${name} help --search WORD
  ${name} help troubleshooting`;
  const program: Command = new Command(name)
    .description('A ZooKeeper-compatible coordination service for single-board computers')
    .version(packageVersion())
    .addHelpText('after', `\nExample:\n  picket up --peers 3\n${manualHelp}`)
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({
      writeOut: (text) => {
        exitOnClosedOutput();
        process.stdout.write(text);
      },
      outputError: (text, write) => write(filterError(text, program, process.argv.slice(2))),
    })
    .hook('preAction', (_program, command) => {
      // A server must keep running when the reader of its log exits.
      if (!['server', 'host', 'up'].includes(command.name())) exitOnClosedOutput();
    });

  program.commandsGroup('Getting started:');
  addUpCommand(program, setExitCode);

  addQueryCommand(program, 'status', 'any servers of the ensemble, or PICKET_SERVER')
    .description('show the health of an ensemble and its boards')
    .option('--facts', "also show each board's model, memory, disks and network", false)
    .addOption(new Option('--history', 'show past elections, faults and stops').conflicts('facts'))
    .addOption(
      new Option('--quorum', 'exit with 0 whenever there is a leader').conflicts('history'),
    )
    .option('--json', 'print the result as JSON', false)
    .addHelpText('after', '\nExample:\n  picket status --server board1:2181')
    .action(async (options: StatusOptions) => {
      const { runStatus } = await import('./status/status-command.ts');
      setExitCode(await runStatus(options));
    });

  program
    .command('cli')
    .description('read and write znodes in a shell compatible with zkCli.sh')
    .usage('-server host:port[,host:port] [-timeout ms] [-r] [cmd args]')
    // The options use zkCli's single-dash syntax, so the command parses them itself.
    .argument('[args...]')
    .allowUnknownOption()
    .passThroughOptions()
    .helpOption(false)
    .addHelpText('after', '\nExample:\n  picket cli -server board1:2181 ls /')
    .action(async (args: string[]) => {
      const { runCli } = await import('./shell/cli-command.ts');
      setExitCode(await runCli(args));
    });

  program.commandsGroup('Setting up boards:');
  addSetupCommands(program, setExitCode);

  program.commandsGroup('Shell scripts:');
  addScriptCommands(program, setExitCode);

  program.commandsGroup('Running a server:');
  addConfigArgument(program.command('server'))
    .description('run one server in the foreground')
    .addHelpText('after', `\nExample:\n  picket server ${CONFIG_DEFAULT}`)
    .action(async (file: string) => {
      const { runServer } = await import('./daemon/server-command.ts');
      setExitCode(await runServer(file));
    });

  addConfigArgument(program.command('await-space', { hidden: true }))
    .description('wait until a server that halted on a full disk can start again')
    .addHelpText('after', `\nExample:\n  picket await-space ${CONFIG_DEFAULT}`)
    .action(async (file: string) => {
      const { runAwaitSpace } = await import('./daemon/await-space-command.ts');
      setExitCode(await runAwaitSpace(file));
    });

  addConfigArgument(program.command('host'))
    .description('run the host agent, which monitors a server and controls board power')
    .option('--watch', 'only monitor a server that runs as a separate service', false)
    .addHelpText('after', `\nExample:\n  picket host ${CONFIG_DEFAULT}`)
    .action(async (file: string, options: { watch: boolean }) => {
      const { runHost } = await import('./daemon/host-command.ts');
      setExitCode(await runHost(file, options));
    });

  addConfigArgument(program.command('sensor-plan', { hidden: true }))
    .description('print the input of the sensor loop, unless the full host agent is needed')
    .addHelpText('after', `\nExample:\n  picket sensor-plan ${CONFIG_DEFAULT}`)
    .action(async (file: string) => {
      const { runSensorPlan } = await import('./daemon/sensor-plan-command.ts');
      setExitCode(await runSensorPlan(file));
    });

  addConfigArgument(program.command('check'))
    .description('validate a configuration file')
    .option('--json', 'print the errors, warnings and notes as JSON', false)
    .option('--broker', 'fail if anonymous MQTT clients would get the data of a closed ensemble')
    .addHelpText('after', `\nExample:\n  picket check ${CONFIG_DEFAULT}`)
    .action(async (file: string, options: { json: boolean; broker?: boolean }) => {
      const { runCheck } = await import('./check/check-command.ts');
      setExitCode(await runCheck(file, options));
    });

  addConfigOption(program.command('setting', { hidden: true }))
    .description('print configuration values, one per line, for scripts')
    .usage('[options] [file] <key...>')
    .argument('<key...>', 'keys to print; an unset key prints an empty line')
    .addHelpText('after', `\nExample:\n  picket setting ${CONFIG_DEFAULT} dataDir clientPort`)
    .action(async (words: string[], options: { config?: string }, command: Command) => {
      const { runSetting, splitArguments } = await import('./check/setting-command.ts');
      const { file, keys } = splitArguments(words, options.config !== undefined);
      if (keys.length === 0) command.error("error: missing required argument 'key'");
      setExitCode(await runSetting(chooseConfig(command, file) ?? CONFIG_DEFAULT, keys));
    });

  addCertsCommand(program, setExitCode);

  program.commandsGroup('Operating an ensemble:');
  addConnectionOptions(addConfigArgument(program.command('doctor')), ['tls'])
    .description('diagnose this board and its ensemble, and suggest remedies')
    .option('--user <name>', 'the user that runs the server (default: detected)')
    .option('--server <host:port,...>', 'client ports of other servers, if zoo.cfg lacks them')
    .option('--bundle [archive]', 'also write a .tar.gz for a bug report, without secrets')
    .option('--json', 'print the result as JSON', false)
    .addHelpText('after', `\nExample:\n  picket doctor ${CONFIG_DEFAULT}`)
    .action(async (file: string, options: DoctorOptions) => {
      const { runDoctor } = await import('./doctor/doctor-command.ts');
      setExitCode(await runDoctor(file, options));
    });

  addConfigCommands(program, setExitCode);
  addRestartCommand(program, setExitCode);
  addAccessCommands(program, setExitCode);

  addQueryCommand(program, 'spare', 'any servers of the ensemble')
    .description('check whether a board is safe to take down')
    .argument('<board>', 'host name or server id')
    .option('--json', 'print the result as JSON', false)
    .addHelpText('after', '\nExample:\n  picket spare board2 --server board1:2181')
    .action(async (board: string, options: SpareOptions) => {
      const { runSpare } = await import('./spare/spare-command.ts');
      setExitCode(await runSpare(board, options));
    });

  addQueryCommand(program, '4lw', 'the server to query')
    .description('send a four-letter word to a server, also over TLS')
    .argument('<word>', 'such as srvr or mntr')
    .addHelpText('after', '\nExample:\n  picket 4lw srvr --server board1:2181')
    .action(async (word: string, options: ConnectionOptions) => {
      const { runWord } = await import('./word/word-command.ts');
      setExitCode(await runWord(word, options));
    });

  addConfigOption(program.command('board'))
    .description('show the health of this board')
    .argument('[file]', "the server's zoo.cfg, for the fault rules and the journal's disk")
    .option('--json', 'print the result as JSON', false)
    .option('--clear', 'clear the record of why servers on this board stopped', false)
    .addHelpText('after', `\nExample:\n  picket board ${CONFIG_DEFAULT}`)
    .action(async (file: string | undefined, options: BoardCommandOptions, command: Command) => {
      const { runBoard } = await import('./board/board-command.ts');
      setExitCode(await runBoard(chooseConfig(command, file), options));
    });

  addPowerOptions(program.command('power')).action(
    async (action: PowerCliAction, board: string | undefined, options: PowerCommandOptions) => {
      const { runPower } = await import('./power/power-command.ts');
      setExitCode(await runPower(action, board, options));
    },
  );

  addMqttCommands(program, setExitCode);

  addMembersCommand(program, setExitCode);

  addRecoverCommand(program, setExitCode);

  program.commandsGroup('Managing data:');
  addDumpCommands(program, setExitCode);
  addHistoryCommands(program, setExitCode);
  addBackupCommands(program, setExitCode);
  addStorageCommands(program, setExitCode);

  addConfigArgument(program.command('set-aside'))
    .description("move a stopped server's data aside, so that it rejoins its ensemble empty")
    .option('--new-ensemble', 'go ahead even if the server then starts a new ensemble', false)
    .addHelpText('after', `\nExample:\n  picket set-aside ${CONFIG_DEFAULT}`)
    .action(async (file: string, options: { newEnsemble: boolean }) => {
      const { runSetAside } = await import('./storage/set-aside-command.ts');
      setExitCode(await runSetAside(file, options.newEnsemble));
    });

  program.commandsGroup('Testing:');
  addBenchOptions(program.command('bench')).action(
    async (workloads: string[], options: BenchOptions) => {
      const { runBench } = await import('./bench/bench-command.ts');
      setExitCode(await runBench(workloads, options));
    },
  );

  addLabCommands(program, setExitCode);

  program.commandsGroup('Help:');
  addHelpCommand(program, setExitCode);

  program
    .command('completion')
    .description('print the bash completion; the Debian package installs it already')
    .addHelpText('after', '\nExample:\n  source <(picket completion)')
    .action(async () => {
      const { runCompletion } = await import('./completion/completion-command.ts');
      setExitCode(runCompletion(program));
    });

  return program;
}

/** Adds a command that sends only four-letter words, which need no login. */
function addQueryCommand(program: Command, name: string, servers: string): Command {
  const command = program.command(name).addOption(serverOption(servers));
  return addConnectionOptions(command, ['board', 'tls']);
}

function addPowerOptions(command: Command): Command {
  return command
    .description('switch the power of a board through the local host agent')
    .addArgument(
      new Argument('<action>', 'action to perform').choices(['status', 'off', 'on', 'cycle']),
    )
    .argument('[board]', 'host name or server id')
    .option(
      '--for <time>',
      'how long the power stays off, such as 30s, 10m or 2h (default: 10m; cycle: 5s, plugs 1m)',
      durationParser(OFF_MS_MIN, OFF_MS_MAX),
    )
    .option('--now', 'cut the power without shutting down the board first', false)
    .option(
      '--anyway <number>',
      'override a refusal, using the number that it printed',
      wholeNumber(0, 9999),
    )
    .option('--config <file>', 'the zoo.cfg of the server on this board', CONFIG_DEFAULT)
    .option('--json', 'print the result as JSON', false)
    .addHelpText('after', '\nExample:\n  picket power off board2 --for 30s');
}

function addBenchOptions(command: Command): Command {
  command.addOption(serverOption('servers to benchmark, or PICKET_SERVER'));
  return addConnectionOptions(command, ['board', 'tls', 'login'])
    .description('benchmark a running ensemble')
    .argument('[load...]', 'write, create, read, mixed or watch (default: all)')
    .option('--connections <n>', 'total number of connections', wholeNumber(1, 10_000), 16)
    .option('--outstanding <n>', 'requests in flight per connection', wholeNumber(1, 1000), 16)
    .option('--size <bytes>', 'data size per znode', wholeNumber(0, 1_000_000), 100)
    .addOption(durationOption('--duration', 'measurement time per workload', '5s', 1000))
    .option(
      '--rate <n>',
      'send n requests per second regardless of responses; latency includes any send delay',
      wholeNumber(1, 10_000_000),
    )
    .option('--json', 'print the results as JSON', false)
    .addHelpText('after', '\nExample:\n  picket bench read write --server board1:2181');
}

/** Exits on an output error, with code 0 for a closed pipe, as in `picket log dump … | head`. */
function exitOnClosedOutput(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EPIPE') process.exit(ExitCode.ok);
      fs.writeSync(process.stderr.fd, `cannot write the output: ${error.message}\n`);
      process.exit(ExitCode.unexpected);
    });
  }
}

function addUpCommand(program: Command, setExitCode: (exitCode: number) => void): void {
  program
    .command('up')
    .description('run a local ensemble with an MQTT broker')
    .option(
      '--peers <n>',
      `number of servers (default: the number found in the directory, or ${SERVERS_DEFAULT})`,
      wholeNumber(1, SERVERS_MAX),
    )
    .option('--dir <directory>', "directory for the servers' data", DIR_DEFAULT)
    .option(
      '--base-port <port>',
      `the first server's client port (default: ${BASE_PORT_DEFAULT}, or a free one)`,
      wholeNumber(1, PORT_MAX),
    )
    .option('--mqtt <url>', 'publish to this broker instead of starting one')
    .option('--mqtt-topic <topic>', `base of all topics (default: ${DEFAULT_BASE})`)
    .option('--mqtt-values', "also publish each znode's raw data")
    .option('--mqtt-writable <paths>', 'let MQTT clients write these subtrees, like /home,/lab')
    .option('--mqtt-home-assistant', 'announce the boards to Home Assistant')
    .option('--mqtt-username <name>', 'user name for that broker')
    .option('--mqtt-password-file <file>', 'file whose first line is the password')
    .option('--mqtt-ca-file <file>', "CA that signed the broker's certificate")
    .option('--mqtt-key-store <file>', 'key and certificate for that broker')
    .option('--mqtt-key-store-password-file <file>', 'file with the password of the key store')
    .addHelpText('after', '\nExample:\n  picket up --peers 5')
    .action(async (options: UpArguments) => {
      const { runUp } = await import('./up/up-command.ts');
      setExitCode(await runUp(options));
    });
}

const MQTT_ACTIONS = [
  ['status', 'show which ensemble owns the MQTT topic'],
  ['take-over', 'assign the topic to this ensemble and replace its retained znodes'],
  ['resync', 'republish the retained state of every znode'],
] as const;

function addMqttCommands(program: Command, setExitCode: (exitCode: number) => void): void {
  const example = (action: string): string =>
    `\nExample:\n  picket mqtt ${action} ${CONFIG_DEFAULT}`;
  const mqtt = program
    .command('mqtt')
    .description('show or change the owner of the MQTT topic, or resync it')
    .addHelpText('after', example('status'));
  for (const [action, description] of MQTT_ACTIONS) {
    addConnectionOptions(addConfigArgument(mqtt.command(action)), ['tls', 'login'])
      .description(description)
      .option('--ensemble <id>', 'bridge id from the server log; needed if the server is down')
      .addHelpText('after', example(action))
      .action(async (file: string, options: MqttOptions) => {
        const { runMqtt } = await import('./mqtt/mqtt-command.ts');
        setExitCode(await runMqtt(action, file, options));
      });
  }
}
