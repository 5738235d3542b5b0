/**
 * The network of a lab: a namespace for each board, one for the clients, and one with the bridge
 * that joins them. No interface and no rule outside these namespaces is touched, and none of them
 * has a way out. Names carry the id of the process that made them, so that what a killed run has
 * left behind is known for what it is.
 */
import fs from 'node:fs';
import { attempt, command } from './commands.ts';

const RULES = `
table bridge lab {
  set cuts { type ipv4_addr . ipv4_addr; }
  chain forward {
    type filter hook forward priority 0; policy accept;
    ip saddr . ip daddr @cuts drop
  }
}
`;
const NAME = /^picket-(\d+)-(?:net|clients|b\d+|try)$/;

export class LabNetwork {
  /** `picket-<pid>`. */
  readonly name: string;

  constructor(pid: number) {
    this.name = `picket-${pid}`;
  }

  static addressOf(sid: number): string {
    return `10.77.0.${10 + sid}`;
  }

  /** Arguments of nsenter: into the namespace of a board, or of the clients. */
  inside(sid: number | 'clients'): string {
    return `--net=${this.fileOf(sid)}`;
  }

  /** The file that stands for the namespace of a board, or of the clients. */
  fileOf(sid: number | 'clients'): string {
    return `/run/netns/${this.namespaceOf(sid)}`;
  }

  make(boards: number, rulesFile: string): void {
    fs.writeFileSync(rulesFile, RULES);
    command('ip', 'netns', 'add', this.bridgeSpace);
    this.ip('link', 'add', 'bridge', 'type', 'bridge', 'forward_delay', '0', 'stp_state', '0');
    this.ip('link', 'set', 'bridge', 'up');
    command('nsenter', `--net=/run/netns/${this.bridgeSpace}`, 'nft', '-f', rulesFile);
    this.join('clients', '10.77.0.2');
    for (let sid = 1; sid <= boards; sid += 1) this.join(sid, LabNetwork.addressOf(sid));
  }

  /** Ends what runs in the namespaces and removes them. */
  remove(): void {
    removeAll((pid) => `picket-${pid}` === this.name);
  }

  /** Removes what processes have left behind that are no more. */
  static sweep(): void {
    removeAll((pid) => !fs.existsSync(`/proc/${pid}`));
  }

  /** The board's cable is pulled: its peers hear nothing more, not even that it is gone. */
  unplug(sid: number): void {
    this.ip('link', 'set', `v${sid}`, 'down');
  }

  plug(sid: number): void {
    this.ip('link', 'set', `v${sid}`, 'up');
  }

  /** What `from` says does not reach `to`. */
  cut(from: number, to: number): void {
    this.nft('add', 'element', 'bridge', 'lab', 'cuts', pair(from, to));
  }

  heal(from: number, to: number): void {
    // Adding what is there already is no error, deleting what is not there would be one.
    this.cut(from, to);
    this.nft('delete', 'element', 'bridge', 'lab', 'cuts', pair(from, to));
  }

  healAll(boards: number): void {
    this.nft('flush', 'set', 'bridge', 'lab', 'cuts');
    for (let sid = 1; sid <= boards; sid += 1) this.plug(sid);
  }

  private join(who: number | 'clients', address: string): void {
    const space = this.namespaceOf(who);
    const port = `v${who}`;
    command('ip', 'netns', 'add', space);
    this.ip('link', 'add', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', space);
    this.ip('link', 'set', port, 'master', 'bridge', 'up');
    command('ip', '-n', space, 'link', 'set', 'lo', 'up');
    command('ip', '-n', space, 'address', 'add', `${address}/24`, 'dev', 'eth0');
    command('ip', '-n', space, 'link', 'set', 'eth0', 'up');
  }

  private namespaceOf(who: number | 'clients'): string {
    return `${this.name}-${who === 'clients' ? who : `b${who}`}`;
  }

  private get bridgeSpace(): string {
    return `${this.name}-net`;
  }

  private ip(...args: readonly string[]): void {
    command('ip', '-n', this.bridgeSpace, ...args);
  }

  private nft(...args: readonly string[]): void {
    command('nsenter', `--net=/run/netns/${this.bridgeSpace}`, 'nft', ...args);
  }
}

function pair(from: number, to: number): string {
  return `{ ${LabNetwork.addressOf(from)} . ${LabNetwork.addressOf(to)} }`;
}

function removeAll(isDoomed: (pid: number) => boolean): void {
  const names = fs.existsSync('/run/netns') ? fs.readdirSync('/run/netns') : [];
  for (const name of names) {
    const pid = NAME.exec(name)?.[1];
    if (pid === undefined || !isDoomed(Number(pid))) continue;
    for (const inside of attempt('ip', 'netns', 'pids', name).split(/\s+/)) {
      if (inside !== '') kill(Number(inside));
    }
    attempt('ip', 'netns', 'del', name);
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has ended by itself.
  }
}
