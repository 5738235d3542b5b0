/** The commands for the ensemble and the client's identity: config, reconfig, whoami. */

import type { Reconfiguration } from '../../../client/session/zookeeper-client.ts';
import { parseProperties } from '../../../common/config/properties.ts';
import { readTextFile, TextFileError } from '../../../common/config/text-file.ts';
import { CliError } from './cli-error.ts';
import { type Command, printLines, usageError } from './command.ts';
import type { Flags } from './flags.ts';
import { statLines } from './stat-text.ts';

const CONFIG: Command = {
  name: 'config',
  usage: '[-c] [-w] [-s]',
  shortFlags: 'cws',
  operandsMin: 0,
  async run(context, flags) {
    const { data, stat } = await context.client.getConfig(flags.has('w'));
    const text = data === null ? 'null' : data.toString('utf8');
    context.out(flags.has('c') ? formatClientConfig(text) : text);
    if (flags.has('s')) printLines(context, statLines(stat));
  },
};

const RECONFIG: Command = {
  name: 'reconfig',
  usage:
    '[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;port3[,...]*]] | ' +
    '[-add serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]',
  shortFlags: 'sv:',
  longFlags: ['file', 'members', 'add', 'remove'],
  operandsMin: 0,
  async run(context, flags) {
    const { data, stat } = await context.client.reconfig(parseReconfiguration(flags));
    context.out(`Committed new configuration:\n${data?.toString('utf8') ?? ''}`);
    if (flags.has('s')) printLines(context, statLines(stat));
  },
};

const WHO_AM_I: Command = {
  name: 'whoami',
  usage: '',
  shortFlags: '',
  operandsMin: 0,
  async run(context) {
    const users = await context.client.whoAmI();
    context.out('Auth scheme: User');
    for (const { scheme, id } of users) context.out(`${scheme}: ${id}`);
  },
};

export const ENSEMBLE_COMMANDS: readonly Command[] = [CONFIG, RECONFIG, WHO_AM_I];

/** Extracts the version and the client addresses from a configuration. */
function formatClientConfig(text: string): string {
  let version = '';
  const addresses: string[] = [];
  for (const { key, value } of parseProperties(text).entries) {
    if (key === 'version') version = value;
    if (!key.startsWith('server.')) continue;
    const address = value.split(';')[1] ?? '';
    addresses.push(/^\d+$/.test(address) ? `0.0.0.0:${address}` : address);
  }
  return `${version} ${addresses.join(',')}`;
}

function parseReconfiguration(flags: Flags): Reconfiguration {
  const [file, members] = [flags.value('file'), flags.value('members')];
  const [add, remove] = [flags.value('add'), flags.value('remove')];
  const isBulk = file !== undefined || members !== undefined;
  const isIncremental = add !== undefined || remove !== undefined;
  if (!isBulk && !isIncremental) throw usageError(RECONFIG);
  const configVersion = parseVersion(flags.value('v'));
  if (isBulk && isIncremental) {
    throw new CliError(
      "Can't use -file or -members together with -add or -remove (mixing incremental" +
        ' and non-incremental modes is not allowed)',
    );
  }
  if (file !== undefined && members !== undefined) {
    throw new CliError("Can't use -file and -members together (conflicting non-incremental modes)");
  }
  const newMembers = file === undefined ? members?.toLowerCase() : readMembers(file);
  return {
    configVersion,
    ...(add === undefined ? {} : { joiningServers: add.toLowerCase() }),
    ...(remove === undefined ? {} : { leavingServers: remove.toLowerCase() }),
    ...(newMembers === undefined ? {} : { newMembers }),
  };
}

/** The version is hexadecimal, as `config` prints it. */
function parseVersion(text: string | undefined): number {
  if (text === undefined) return -1;
  const value = /^-?[\da-f]+$/i.test(text) ? Number.parseInt(text, 16) : Number.NaN;
  if (Number.isSafeInteger(value)) return value;
  throw new CliError('-v must be followed by a long (configuration version)');
}

/** The membership lines of a configuration file. The leader validates them. */
function readMembers(file: string): string {
  let text: string;
  try {
    text = readTextFile(file);
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    const reason = error.code === 'ENOENT' ? 'No such file or directory' : error.reason;
    // zkCli prints the file name twice, too.
    throw new CliError(`Error processing ${file}${file} (${reason})`);
  }
  const lines = parseProperties(text)
    .entries.filter(({ key }) => /^(server|group|weight)\./.test(key))
    .map(({ key, value }) => `${key}=${value}\n`);
  if (lines.length === 0) throw new CliError(`Error processing ${file}: it has no server lines`);
  return lines.join('');
}
