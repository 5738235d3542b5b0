/** The remedies and commands that depend on the kind of installation. */
import path from 'node:path';
import { Remedy, type Step } from '../../core/boards/remedy.ts';
import { type CommandWords, helpCommand, picket } from '../formats/command-text.ts';
import { shellQuote } from '../formats/shell-quote.ts';
import { CONFIG_DEFAULT } from './default-config.ts';

/** The board on which a remedy is to run. */
export interface Site {
  readonly file: string;
  readonly installation: 'init' | 'ansible' | 'manual';
  /** `picket up` has written the file. Its servers are started by hand, like `manual` ones. */
  readonly isFromUp?: true;
}

/** Stands for a zoo.cfg that only the user knows. */
const ANY_FILE = 'FILE';
const TAKES_FILE_ARGUMENT = /^(check|doctor|recover|server|set-aside)\b/;

/** A command for the server with this zoo.cfg. Only root may change the package's files. */
export function boardCommand({ file }: Pick<Site, 'file'>, words: CommandWords): string {
  const absolute = path.resolve(file);
  if (absolute === CONFIG_DEFAULT) return picket(words, true);
  const option = TAKES_FILE_ARGUMENT.test(words) ? '' : '--config ';
  return `${picket(words)} ${option}${file === ANY_FILE ? file : shellQuote(absolute)}`;
}

export function playbookCommand(playbook: string): string {
  return `ansible-playbook -K -i inventory.ini picket.cluster.${playbook}`;
}

export function run(command: string, text = 'run'): Remedy {
  return new Remedy({ text, command });
}

/** `settings` are KEY=VALUE words, for keys that have no inventory variable of their own. */
export function settingRemedy(site: Site, settings: string, where?: string): Remedy {
  if (site.isFromUp) {
    const text = `add ${settings} to a copy of each zoo.cfg, because picket up overwrites them`;
    return run(picket('server FILE'), `${text}, and start each server with its copy`);
  }
  if (site.installation !== 'ansible') {
    const command = boardCommand(site, `config set ${settings}`);
    return where
      ? run(command, `run ${where}`)
      : new Remedy({ text: 'run', board: 'each', command });
  }
  const entries = JSON.stringify(
    Object.fromEntries(settings.split(' ').map((it) => it.split('='))),
  );
  return run(playbookCommand('site'), `add ${entries} to the inventory's picket_settings, and run`);
}

/** After a manual setup, it is unknown what starts the server, so the command only says when. */
export function recoverCommand(site: Site): string {
  return boardCommand(
    site,
    site.installation === 'manual' ? 'recover' : 'recover --manage-services',
  );
}

/** For a member that is to copy the tree anew. */
export function setAsideRemedy(site: Site): Remedy {
  const command = boardCommand(site, 'set-aside');
  return site.installation === 'manual' || path.resolve(site.file) !== CONFIG_DEFAULT
    ? run(command, 'stop the server and run')
    : run(`sudo systemctl stop picket && ${command} && sudo systemctl start picket`);
}

/**
 * For a board whose data and server lines are not the ensemble's. The data is set aside. `site` has
 * the ensemble's kind of installation, and `own` is the board's.
 */
export function rejoinRemedy(site: Site, isMember: boolean, own = site.installation): Remedy {
  const setAside = boardCommand(site, 'set-aside');
  const leave = boardCommand(site, 'leave --local');
  const playbook = playbookCommand(isMember ? 'site' : 'reconfigure');
  switch (site.installation) {
    case 'init':
      return new Remedy(run(leave), joinRemedy(site, isMember).after('then '));
    case 'ansible':
      return new Remedy(
        run(own === 'init' ? leave : `sudo systemctl stop picket && ${setAside}`),
        run(playbook, 'then, with the board in the inventory, run'),
      );
    case 'manual':
      return new Remedy(
        run(
          setAside,
          'put the current server lines into its configuration, stop the server and run',
        ),
        `then ${isMember ? 'start it' : `add it: see ${helpCommand('setups/reconfiguration')}`}`,
      );
  }
}

/**
 * For a member that does not run, and so cannot name its file. `site` is another member's, which
 * cannot have the same file if it `sharesMachine`.
 */
export function offlineRemedy(
  site: Site,
  sid: number,
  sharesMachine: boolean,
  hasLeader = true,
): Remedy {
  if (site.isFromUp) {
    const file = path.join(site.file, '../..', `${sid}`, path.basename(site.file));
    return run(boardCommand({ file }, 'server'), 'start it');
  }
  const its = sharesMachine ? { ...site, file: ANY_FILE } : site;
  const check = sharesMachine
    ? `with the zoo.cfg of server ${sid}, run`
    : 'check its power and network, and run there';
  return new Remedy(
    run(boardCommand(its, 'doctor'), check),
    // A new card could not copy the tree from anywhere.
    ...(hasLeader ? [newCardRemedy(its).after('if its card is dead, ')] : []),
  );
}

export function serverLinesRemedy(site: Site): Remedy {
  return site.installation === 'ansible'
    ? run(playbookCommand('reconfigure'))
    : run(boardCommand(site, 'restart'), 'use the same server.N lines everywhere, and then run');
}

/** Whether a server's software, such as `Picket 1.2.3`, cannot run beside this version. */
export function isTooOld(software: string): boolean {
  if (!software.startsWith('Picket ')) return false;
  return software.localeCompare('Picket 0.8.0', 'en', { numeric: true }) < 0;
}

/** `running` is the software of the servers. */
export function upgradeRemedy(site: Site, running: readonly string[]): Remedy {
  if (running.some(isTooOld)) {
    const topic = helpCommand('operate/upgrading#from-a-release-before-080');
    return new Remedy(`stop all servers, install the new version, and start them: see ${topic}`);
  }
  return site.installation === 'ansible'
    ? run(playbookCommand('upgrade'))
    : run(boardCommand(site, 'restart'), 'install the new version on each board, and run there');
}

function newCardRemedy(site: Site): Remedy {
  return {
    init: joinRemedy(site, true).after('install Picket on a new one, do not start it, and '),
    ansible: run(playbookCommand('site'), 'insert a new one, and run on the control node'),
    manual: new Remedy(`see ${helpCommand('operate/recovery#replacing-a-disk')}`),
  }[site.installation];
}

function joinRemedy(site: Site, isMember: boolean): Remedy {
  const join = boardCommand(site, `join ${isMember ? '--replace ' : ''}HOST`);
  const command = boardCommand({ file: CONFIG_DEFAULT }, 'invite');
  const invite: Step = { text: 'run', board: 'member', command };
  return new Remedy(invite, run(join, 'then use its invitation on the board'));
}
