/** The commands that messages recommend, in the form that works on one kind of installation. */
import path from 'node:path';
import { shellQuote } from '../formats/shell-quote.ts';
import { CONFIG_DEFAULT } from './default-config.ts';

/** The board on which a remedy is to run. */
export interface Site {
  readonly file: string;
  readonly installation: 'init' | 'ansible' | 'manual';
}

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

/** `settings` are KEY=VALUE words, for keys that have no inventory variable of their own. */
export function settingRemedy(site: Site, settings: string, where = 'on each board'): string {
  if (site.installation !== 'ansible')
    return `run ${where}: ${boardCommand(site, `config set ${settings}`)}`;
  const entries = JSON.stringify(
    Object.fromEntries(settings.split(' ').map((it) => it.split('='))),
  );
  return `add ${entries} to the inventory's picket_settings, and run: ${playbookCommand('site')}`;
}

/** After a manual setup, it is unknown what starts the server, so the command only says when. */
export function recoverCommand(site: Site): string {
  return boardCommand(
    site,
    site.installation === 'manual' ? 'recover' : 'recover --manage-services',
  );
}

/** For a member that is to copy the tree anew. */
export function setAsideRemedy(site: Site): string {
  const command = boardCommand(site, 'set-aside');
  return site.installation === 'manual' || path.resolve(site.file) !== CONFIG_DEFAULT
    ? `stop the server and run: ${command}`
    : `run: sudo systemctl stop picket && ${command} && sudo systemctl start picket`;
}

/**
 * For a board whose data and server lines are not the ensemble's. The data is set aside. `site` has
 * the ensemble's kind of installation, and `own` is the board's.
 */
export function rejoinRemedy(site: Site, isMember: boolean, own = site.installation): string {
  const setAside = boardCommand(site, 'set-aside');
  const leave = boardCommand(site, 'leave --local');
  const playbook = playbookCommand(isMember ? 'site' : 'reconfigure');
  switch (site.installation) {
    case 'init':
      return `run: ${leave}; then ${joinSteps(site, isMember)}`;
    case 'ansible':
      return (
        `run: ${own === 'init' ? leave : `sudo systemctl stop picket && ${setAside}`}; then, ` +
        `with the board in the inventory, run: ${playbook}`
      );
    case 'manual':
      return (
        `put the current server lines into its configuration, stop the server and run: ` +
        `${setAside}; then ${isMember ? 'start it' : 'add it: see docs/setups/reconfiguration.md'}`
      );
  }
}

export function newCardRemedy(site: Site): string {
  const steps = {
    init: `install Picket on a new one, do not start it, and ${joinSteps(site, true)}`,
    ansible: `insert a new one, and run: ${playbookCommand('site')}`,
    manual: 'see docs/operate/recovery.md, "Replacing a disk"',
  };
  return `if its card is dead, ${steps[site.installation]}`;
}

export function serverLinesRemedy(site: Site): string {
  return site.installation === 'ansible'
    ? `run: ${playbookCommand('reconfigure')}`
    : `use the same server.N lines everywhere, and then run: ${boardCommand(site, 'restart')}`;
}

export function upgradeRemedy(site: Site): string {
  return site.installation === 'ansible'
    ? `run: ${playbookCommand('upgrade')}`
    : `install the new version on each board, and run there: ${boardCommand(site, 'restart')}`;
}

function joinSteps(site: Site, isMember: boolean): string {
  const join = boardCommand(site, `join ${isMember ? '--replace ' : ''}HOST/SECRET`);
  return `run on a member: sudo picket invite; then use its invitation on the board: ${join}`;
}
