/** The number of physical network interfaces with a link. Virtual interfaces are ignored. */
import fs from 'node:fs';
import path from 'node:path';
import { namesIn, readText } from '../kernel-files.ts';
import { type Found, known, unknown, unsupported } from './source.ts';

/** Some drivers only ever report `unknown`. */
const HAS_LINK = / (?:up|unknown)$/;

export async function findLink(root: string): Promise<Found> {
  const directory = path.join(root, 'sys/class/net');
  const names = await namesIn(directory);
  const cards = names.filter((name) => fs.existsSync(path.join(directory, name, 'device')));
  if (cards.length === 0) return unsupported('no physical network interface is visible');
  return {
    everyMs: 5000,
    read: async () => {
      const states: string[] = [];
      for (const card of cards) {
        // `carrier` is unreadable while an interface is down.
        const state = await readText(path.join(directory, card, 'operstate'));
        if (state !== null) states.push(`${card} ${state}`);
      }
      if (states.length === 0) return unknown();
      return known(states.filter((it) => HAS_LINK.test(it)).length, states.join(', '));
    },
  };
}
