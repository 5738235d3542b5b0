/** Generates picket(1) from the command definitions and the table of exit codes. */
import type { Command } from 'commander';
import { exitCodeTable } from '../../node/server/runtime/exit-codes.ts';
import {
  flattenCommands,
  type NamedCommand,
} from '../../node/tools/cli/completion/command-tree.ts';
import type { PackageTarget } from './package-target.ts';

const SERVICES = {
  'picket.service': 'the server; "systemctl status picket" shows its state',
  'picket-host.service': 'the host agent, which reads sensors and, if needed, controls board power',
  'picket-space.service': 'starts the server again after a full disk, once there is free space',
  'picket-retry@.service': 'retries a unit whose user, directories or sandbox could not be set up',
  'picket-backup.timer': 'daily backups; name their directory in /etc/picket/backup.env',
};

const FILES = {
  '/etc/picket/zoo.cfg': 'the configuration of the services',
  '/var/lib/picket': 'journal, snapshots and myid; purging the package deletes them',
  '/usr/lib/picket/bin': 'zkServer.sh and zkCli.sh, for scripts that were written for ZooKeeper',
  '/usr/share/doc/picket/docs': 'the manual; begin with picket help start/first-hour',
};

export function generateManPage(
  picket: Command,
  { version, date }: Pick<PackageTarget, 'version' | 'date'>,
): string {
  return [
    `.TH PICKET 1 ${date.toISOString().slice(0, 10)} "Picket ${version}" "User Commands"`,
    // Disable hyphenation and justification: both garble paths and options.
    '.nh\n.ad l',
    '.SH NAME\npicket \\- ZooKeeper-compatible coordination service',
    '.SH SYNOPSIS\n.B picket\n.I command\n[options] [arguments]',
    '.SH DESCRIPTION',
    escapeRoff(`${picket.description()}. Every command takes --help.`),
    escapeRoff('"picket --version" prints the version.'),
    '.SH COMMANDS',
    ...flattenCommands(picket).slice(1).flatMap(formatCommandSection),
    '.SH SERVICES',
    ...Object.entries(SERVICES).map(([name, text]) => formatItem(name, text)),
    '.SH EXIT STATUS',
    ...exitCodeTable.map(({ code, meaning }) => formatItem(String(code), meaning)),
    '.SH FILES',
    ...Object.entries(FILES).map(([name, text]) => formatItem(name, text)),
    '.SH SEE ALSO\n.BR systemctl (1),\n.BR journalctl (1)\n',
  ].join('\n');
}

function formatCommandSection({ words, command }: NamedCommand): string[] {
  const help = command.createHelp();
  return [
    `.SS ${escapeRoff(`${words} ${command.usage()}`)}`,
    escapeRoff(command.description()),
    ...help
      .visibleArguments(command)
      .map((it) => formatItem(it.name(), help.argumentDescription(it))),
    ...command.options.map((it) => formatItem(it.flags, help.optionDescription(it))),
  ];
}

function formatItem(term: string, text: string): string {
  return `.TP\n\\fB${escapeRoff(term)}\\fR\n${escapeRoff(text)}`;
}

function escapeRoff(text: string): string {
  return text.replaceAll('\\', '\\e').replaceAll('-', '\\-').replace(/^[.']/gm, '\\&$&');
}
