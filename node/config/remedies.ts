/** The commands that messages recommend, in the form that works on one kind of installation. */
import path from 'node:path';
import { shellQuote } from '../formats/shell-quote.ts';
import { CONFIG_DEFAULT } from './default-config.ts';
import type { PeerConfig } from './peer-config.ts';

/** The board on which a remedy is to run. */
export type Site = Pick<PeerConfig, 'file' | 'installation'>;

const TAKES_FILE_ARGUMENT = /^(check|doctor|recover|server|set-aside)\b/;

/** `words` is a subcommand with its arguments. Only root may change the package's files. */
export function boardCommand({ file }: Pick<Site, 'file'>, words: string): string {
  const absolute = path.resolve(file);
  if (absolute === CONFIG_DEFAULT) return `sudo picket ${words}`;
  const option = TAKES_FILE_ARGUMENT.test(words) ? '' : '--config ';
  return `picket ${words} ${option}${shellQuote(absolute)}`;
}

export function playbookCommand(playbook: string): string {
  return `ansible-playbook -K -i inventory.ini picket.cluster.${playbook}`;
}

/** `settings` are KEY=VALUE words that `picket config set` accepts. Ends with the command. */
export function settingRemedy(site: Site, settings: string, where = 'on each board'): string {
  return site.installation === 'ansible'
    ? `put ${settings} into the inventory's picket_settings, and run: ${playbookCommand('site')}`
    : `run ${where}: ${boardCommand(site, `config set ${settings}`)}`;
}
