/** The number of physical network interfaces with a link. Virtual interfaces are ignored. */
import fs from 'node:fs';
import path from 'node:path';
import { listDirectory, readMemoryFile } from '../kernel-files.ts';
import { known, type SourceLookup, unknown, unsupported } from './source.ts';

/** The state `unknown` counts as a link, because some drivers never report any other state. */
const HAS_LINK = / (?:up|unknown)$/;

export async function findLink(root: string): Promise<SourceLookup> {
  const directory = path.join(root, 'sys/class/net');
  const names = await listDirectory(directory);
  const interfaces = names.filter((name) => fs.existsSync(path.join(directory, name, 'device')));
  if (interfaces.length === 0) return unsupported('no physical network interface is visible');
  return {
    intervalMs: 5000,
    read: async () => {
      const states: string[] = [];
      for (const name of interfaces) {
        // Use `operstate`, because `carrier` is unreadable while an interface is down.
        const state = readMemoryFile(path.join(directory, name, 'operstate'));
        if (state !== null) states.push(`${name} ${state}`);
      }
      if (states.length === 0) return unknown();
      return known(states.filter((it) => HAS_LINK.test(it)).length, states.join(', '));
    },
  };
}
