/** Reads the manual's `picket config set` commands, for tests whose servers have no systemd. */
import type { Block } from './pages.ts';

/** The settings that these blocks set, as lines of zoo.cfg. */
export function settingsOf(blocks: readonly Block[]): string {
  const script = blocks.map(({ text }) => text.replaceAll('\\\n', ' ')).join('');
  const commands = Array.from(script.matchAll(/picket config set (.+)/g), ([, it = '']) => it);
  return commands.flatMap((it) => it.split(/ +/).map((setting) => `${setting}\n`)).join('');
}
