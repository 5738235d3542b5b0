/** Command-line definition of the commands for shell scripts. */
import process from 'node:process';
import { type Command, InvalidArgumentError } from 'commander';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import {
  addConnectionOptions,
  serverOption,
} from '../../management/connection/connection-options.ts';
import { durationOption, durationParser, HOUR_MS } from '../common/duration.ts';
import { wholeNumber } from '../common/whole-number.ts';
import type { ElectOptions, LockOptions } from './lock-command.ts';
import type { ListOptions } from './ls-command.ts';
import type { WatchOptions } from './watch-command.ts';
import type { RemoveOptions, SetOptions, ZnodeOptions } from './znode-command.ts';

const WEEK_MS = 7 * 24 * HOUR_MS;
const MONTH_MS = 31 * 24 * HOUR_MS;

export function addScriptCommands(program: Command, setExitCode: (exitCode: number) => void): void {
  const add = (name: string, description: string, example: string): Command =>
    addConnectionOptions(
      program
        .command(name)
        .description(description)
        .argument('<path>', 'path of the znode')
        .addOption(serverOption('servers, and an optional /chroot').env('PICKET_SERVER'))
        .addHelpText('after', `\nExample:\n  picket ${name} ${example}`),
      ['board', 'tls', 'login'],
    );
  const addZnodeCommand = (...args: Parameters<typeof add>): Command =>
    add(...args)
      .addOption(durationOption('--timeout', 'how long to wait for a server', '5s', 100, WEEK_MS))
      .option('--json', 'print the result as JSON', false);
  const addLockCommand = (...args: Parameters<typeof add>): Command =>
    addLongRunningOptions(add(...args))
      .usage('[options] <path> -- <command...>')
      .option('--id <text>', 'identifies this contender to others (default: the host name)')
      .addOption(
        durationOption(
          '--session-timeout',
          'how long until a failed holder is replaced',
          '10s',
          1000,
          WEEK_MS,
        ),
      )
      .option('--foreground', 'let the command use the terminal', false)
      .option(
        '--container-ancestors',
        'create missing ancestors as containers, which are deleted once empty',
        false,
      )
      .exitOverride((error) => {
        // The usual exit code for invalid arguments could be mistaken for the wrapped command's.
        if (error.exitCode !== 0) error.exitCode = ExitCode.wrapperFailed;
        throw error;
      })
      .hook('preAction', requireSeparator);

  addZnodeCommand('get', 'print the data of a znode', '/config/speed').action(
    async (path: string, options: ZnodeOptions) => {
      const { runGet } = await import('./znode-command.ts');
      setExitCode(await runGet(path, options));
    },
  );

  addZnodeCommand('set', 'write a znode, creating it and its parents if needed', '/config/speed 3')
    .argument('[value]', 'the data (default: standard input); put -- before a leading dash')
    .option('--if-version <n>', 'write only if the znode exists with this version', parseVersion)
    .action(async (path: string, value: string | undefined, options: SetOptions, self: Command) => {
      // In other programs `-` means standard input, so storing it could overwrite data by mistake.
      if (value === '-' && !process.argv.includes('--')) {
        self.error('error: omit the value to read standard input, or write "-- -" to store a dash');
      }
      const { runSet } = await import('./znode-command.ts');
      setExitCode(await runSet(path, value, options));
    });

  addZnodeCommand('ls', 'list the children of a znode', '/config')
    .option('-r, --recursive', 'list the paths of all descendants', false)
    .option('--data', 'also print the data of each znode', false)
    .action(async (path: string, options: ListOptions) => {
      const { runList } = await import('./ls-command.ts');
      setExitCode(await runList(path, options));
    });

  addZnodeCommand('rm', 'delete a znode', '-r /config')
    .option('-r, --recursive', 'also delete its descendants', false)
    .option('--ephemerals', 'with -r, also delete ephemeral znodes, which breaks locks', false)
    .option('-f, --force', 'succeed if the znode does not exist', false)
    .option('--if-version <n>', 'delete only if the znode has this version', parseVersion)
    .action(async (path: string, options: RemoveOptions) => {
      const { runRemove } = await import('./znode-command.ts');
      setExitCode(await runRemove(path, options));
    });

  addLongRunningOptions(
    addZnodeCommand('watch', 'print a znode now and after each change', '/config -- ./reload'),
  )
    .usage('[options] <path> [-- <command...>]')
    .argument('[command...]', 'run this instead of printing, with the data on standard input')
    .option('-r, --recursive', 'also watch its descendants', false)
    .hook('preAction', requireSeparator)
    .action(async (path: string, command: string[], options: WatchOptions) => {
      const { runWatch } = await import('./watch-command.ts');
      setExitCode(await runWatch(path, command, options));
    });

  addLockCommand('lock', 'run a command while holding a lock', '-w 60 /locks/backup -- ./backup')
    .argument('<command...>', 'the command and its arguments')
    .option('-s, --shared', 'share the lock with other --shared holders', false)
    .option('-n, --nonblock', 'fail instead of waiting', false)
    .option(
      '-w, --wait <time>',
      'fail after waiting this long (default: no limit, except with --once-per)',
      durationParser(0, WEEK_MS),
    )
    .option(
      '-E, --conflict-exit-code <n>',
      'exit code if the lock was not obtained',
      wholeNumber(0, 255),
      ExitCode.lockBusy,
    )
    .option(
      '--once-per <time>',
      'for a scheduled job: skip it, and exit with 0, if any board has started it in this ' +
        "period, which must not exceed the schedule's shortest interval",
      durationParser(100, MONTH_MS),
    )
    .action(async (path: string, command: string[], options: LockOptions, self: Command) => {
      if (options.oncePer !== undefined && options.shared) {
        self.error('error: --once-per needs an exclusive lock; omit --shared');
      }
      if (options.oncePer !== undefined && (options.nonblock || options.wait === 0)) {
        self.error(
          'error: omit --nonblock or --wait 0; --once-per waits only while the command is due',
        );
      }
      const { runLock } = await import('./lock-command.ts');
      setExitCode(await runLock(path, command, options));
    });

  addLockCommand('elect', 'keep a command running on at most one board', '/chief -- ./scheduler')
    .argument('[command...]', 'the command and its arguments')
    .option('--leader', "print the leader's id instead of running a command", false)
    .option('--listen', 'like --leader, and again after each change', false)
    .option('--json', 'print the leader as JSON', false)
    .option('--no-board-health', 'lead even on a degraded board while healthy contenders wait')
    .option(
      '--check <command>',
      'a shell command that fails while this contender is unhealthy; several run until one fails',
      parseCheck,
    )
    .addOption(durationOption('--check-interval', 'the pause between checks', '5s', 100))
    .addOption(durationOption('--check-timeout', 'how long a check may take', '5s', 100))
    .action(async (path: string, command: string[], options: ElectOptions, self: Command) => {
      if ([command.length > 0, options.leader, options.listen].filter(Boolean).length !== 1) {
        self.error('error: give exactly one of "-- COMMAND", --leader and --listen');
      }
      const isTimed = ['checkInterval', 'checkTimeout'].some(
        (name) => self.getOptionValueSource(name) !== 'default',
      );
      if (isTimed && options.check === undefined) {
        self.error(
          'error: --check-interval and --check-timeout need --check; add it, or omit them',
        );
      }
      const { runElect, runShowLeader } = await import('./lock-command.ts');
      setExitCode(
        await (command.length > 0
          ? runElect(path, command, options)
          : runShowLeader(path, options)),
      );
    });
}

function parseCheck(command: string, earlier: readonly string[] = []): string[] {
  if (!/^\s*(?:-|$)/.test(command)) return [...earlier, command];
  throw new InvalidArgumentError("It must be a command, as in --check 'test -e /dev/ttyUSB0'.");
}

/** Versions wrap to negative numbers. To a server, -1 means "any version". */
function parseVersion(text: string): number {
  const version = Number(text);
  if (version === -1) {
    throw new InvalidArgumentError('It would match any version; for that, omit the option.');
  }
  if (/^-?\d+$/.test(text) && version === (version | 0)) return version;
  throw new InvalidArgumentError('It must be a whole number from -2147483648 to 2147483647.');
}

function addLongRunningOptions(command: Command): Command {
  return command
    .option('--no-learn-servers', 'use only --server, even after a reconfig')
    .option('--allow-daemons', 'neither await nor stop daemons that the command starts', false)
    .option('--ignore-hangup', 'keep running after SIGHUP; nohup alone has no effect', false)
    .on('option:ignore-hangup', () => process.on('SIGHUP', () => undefined));
}

/** Without `--`, the `-s` of `picket lock /a ls -s` would silently make the lock shared. */
function requireSeparator(self: Command): void {
  const separator = process.argv.indexOf('--');
  const wordsAfter = separator === -1 ? 0 : process.argv.length - separator - 1;
  if (self.args.length - 1 > wordsAfter) {
    self.error(`error: put -- before the command: picket ${self.name()} PATH -- COMMAND`);
  }
}
