/** The watch commands: addWatch, removewatches. */
import type { WatchGroup } from '../../../client/session/watch-registry.ts';
import { type Command, usageError } from './command.ts';
import type { Flags } from './flags.ts';

/** The flags of removewatches, in zkCli's order of precedence. */
const GROUPS: readonly (readonly [string, WatchGroup])[] = [
  ['c', 'children'],
  ['d', 'data'],
  ['p', 'persistent'],
  ['r', 'persistentRecursive'],
];

const ADD_WATCH: Command = {
  name: 'addWatch',
  usage:
    '[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE]' +
    ' - default is PERSISTENT_RECURSIVE',
  shortFlags: 'm:',
  operandsMin: 1,
  operandsMax: 1,
  async run(context, flags) {
    const [path = ''] = flags.operands;
    await context.client.addWatch(path, parseWatchMode(flags), true);
  },
};

const REMOVE_WATCHES: Command = {
  name: 'removewatches',
  usage: 'path [-c|-d|-p|-r|-a] [-l]',
  shortFlags: 'cdpral',
  operandsMin: 1,
  async run(context, flags) {
    const [path = ''] = flags.operands;
    const group = GROUPS.find(([letter]) => flags.has(letter))?.[1] ?? 'any';
    await context.client.removeWatches(path, group, { allowsLocalRemoval: flags.has('l') });
  },
};

export const WATCH_COMMANDS: readonly Command[] = [ADD_WATCH, REMOVE_WATCHES];

function parseWatchMode(flags: Flags): 'persistent' | 'recursive' {
  switch ((flags.value('m') ?? 'PERSISTENT_RECURSIVE').toUpperCase()) {
    case 'PERSISTENT':
      return 'persistent';
    case 'PERSISTENT_RECURSIVE':
      return 'recursive';
    default:
      throw usageError(ADD_WATCH);
  }
}
