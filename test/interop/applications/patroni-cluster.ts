/**
 * A PostgreSQL cluster under Patroni, with a ZooKeeper-compatible store. Each node has its own
 * Patroni, data directory and loopback ports. PostgreSQL refuses to run as root, so under root
 * everything runs as Debian's `postgres` user. `stop` terminates the processes by pid.
 */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { PATRONI, PATRONICTL, postgresBinDir } from '../../helpers/interop/software.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { Program, until } from '../../helpers/system/processes.ts';

const PASSWORD = 'of-this-test-only';
/** The maximum session timeout with a tick of 500 ms. */
const TTL_S = 10;
/**
 * Long enough that Patroni does not demote its primary during a ZooKeeper election, which takes
 * about 4 s on a busy machine.
 */
const RETRY_TIMEOUT_S = 8;
const LOOP_WAIT_S = 1;
const RESPONSE_TIMEOUT_MS = 5_000;
const END_TIMEOUT_MS = 60_000;
export const CLUSTER_NAME = 'boards';

/** A node's response to `GET /patroni`. */
export interface NodeStatus {
  readonly state: string;
  readonly role: string;
  readonly timeline: number | undefined;
  /** Last contact with ZooKeeper, in Unix seconds. */
  readonly lastStoreContactS: number;
  readonly postmasterStart: string | undefined;
}

interface StatusBody {
  readonly state: string;
  readonly role: string;
  readonly timeline?: number;
  readonly dcs_last_seen?: number;
  readonly postmaster_start_time?: string;
}

export class PatroniNode {
  readonly name: string;
  readonly sqlPort: number;
  readonly restPort: number;
  readonly configFile: string;
  readonly dataDir: string;
  private readonly home: string;
  private patroni: Program | undefined;

  constructor(name: string, dir: string, sqlPort: number, restPort: number, hosts: string) {
    this.name = name;
    this.sqlPort = sqlPort;
    this.restPort = restPort;
    this.home = path.join(dir, name);
    this.dataDir = path.join(this.home, 'data');
    this.configFile = path.join(this.home, 'patroni.yml');
    fs.mkdirSync(this.home, { mode: 0o700 });
    fs.writeFileSync(this.configFile, this.config(hosts));
    for (const file of [this.home, this.configFile]) chownToPostgres(file);
  }

  start(): void {
    this.patroni = runAsPostgres(this.home, PATRONI, [this.configFile]);
  }

  /** Kills Patroni and PostgreSQL, as in a power failure. */
  async kill(): Promise<void> {
    await this.end((postmaster) => endPostmaster(postmaster, 'SIGKILL'));
  }

  /** Stops both without leaking shared memory. */
  async stop(): Promise<void> {
    await this.end((postmaster) =>
      endPostmaster(postmaster, 'SIGQUIT').catch(() => endPostmaster(postmaster, 'SIGKILL')),
    );
  }

  endPostgresNow(): void {
    const postmaster = this.postmasterPid();
    if (postmaster !== undefined) process.kill(postmaster, 'SIGQUIT');
  }

  async status(): Promise<NodeStatus | undefined> {
    try {
      const response = await fetch(`http://127.0.0.1:${this.restPort}/patroni`, {
        signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS),
      });
      const body = (await response.json()) as StatusBody;
      return {
        state: body.state,
        role: body.role,
        timeline: body.timeline,
        lastStoreContactS: body.dcs_last_seen ?? 0,
        postmasterStart: body.postmaster_start_time,
      };
    } catch {
      return undefined;
    }
  }

  /**
   * Patroni 3.0 forgets a watch event that arrives while it reads the members, with any server, and
   * then keeps its stale view. `GET /cluster` makes it read them again.
   */
  async rereadMembers(): Promise<void> {
    const signal = AbortSignal.timeout(RESPONSE_TIMEOUT_MS);
    await (await fetch(`http://127.0.0.1:${this.restPort}/cluster`, { signal })).text();
  }

  /** Runs SQL and returns the rows, with columns separated by `|`. */
  async sql(text: string): Promise<string[]> {
    const output = await new Program('psql', this.psqlArgs(text), {
      env: { PGPASSWORD: PASSWORD, PGCONNECT_TIMEOUT: '5' },
    }).awaitSuccess();
    return output.split('\n').filter((line) => line !== '');
  }

  get log(): string {
    return this.patroni?.output ?? '';
  }

  /** PostgreSQL inherits Patroni's output, so `ended` resolves only when both have exited. */
  private async end(endPostgres: (postmaster: number) => Promise<void>): Promise<void> {
    const ended = this.patroni?.stop('SIGKILL');
    const postmaster = this.postmasterPid();
    if (postmaster !== undefined) await endPostgres(postmaster);
    await ended;
  }

  private psqlArgs(text: string): string[] {
    const address = ['-h', '127.0.0.1', '-p', String(this.sqlPort), '-U', 'postgres'];
    return [...address, '-d', 'postgres', '-v', 'ON_ERROR_STOP=1', '-XqAt', '-c', text];
  }

  /** The pid in postmaster.pid, if that process still runs on this data directory. */
  private postmasterPid(): number | undefined {
    try {
      const file = path.join(this.dataDir, 'postmaster.pid');
      const pid = Number(fs.readFileSync(file, 'utf8').split('\n', 1)[0]);
      const command = fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8');
      return command.includes(this.dataDir) ? pid : undefined;
    } catch {
      return undefined;
    }
  }

  private config(hosts: string): string {
    const rest = `127.0.0.1:${this.restPort}`;
    const sql = `127.0.0.1:${this.sqlPort}`;
    const user = (name: string) => ({ username: name, password: PASSWORD });
    // JSON is valid YAML.
    return JSON.stringify({
      scope: CLUSTER_NAME,
      name: this.name,
      restapi: { listen: rest, connect_address: rest },
      zookeeper: { hosts: hosts.split(',') },
      bootstrap: {
        dcs: {
          ttl: TTL_S,
          loop_wait: LOOP_WAIT_S,
          retry_timeout: RETRY_TIMEOUT_S,
          postgresql: { use_pg_rewind: true },
        },
        initdb: [{ encoding: 'UTF8' }, { locale: 'C' }, 'no-sync'],
        pg_hba: ['host all all 127.0.0.1/32 md5', 'host replication all 127.0.0.1/32 md5'],
      },
      postgresql: {
        listen: sql,
        connect_address: sql,
        data_dir: this.dataDir,
        bin_dir: postgresBinDir(),
        pgpass: path.join(this.home, 'pgpass'),
        authentication: { superuser: user('postgres'), replication: user('replicator') },
        // Only processes are killed, not the machine, so fsync is unnecessary.
        parameters: { fsync: false, shared_buffers: '16MB', unix_socket_directories: this.home },
      },
    });
  }
}

export class PatroniCluster {
  readonly nodes: readonly PatroniNode[];
  private readonly home: string;
  /** PostgreSQL leaves Patroni's process group, so it must be stopped separately at exit. */
  private readonly endNow = (): void => {
    for (const node of this.nodes) node.endPostgresNow();
  };

  static async create(dir: string, hosts: string): Promise<PatroniCluster> {
    chownToPostgres(dir);
    const ports = await claimPorts(6);
    const nodes = [0, 1, 2].map(
      (i) => new PatroniNode(`node${i + 1}`, dir, ports[2 * i] ?? 0, ports[2 * i + 1] ?? 0, hosts),
    );
    return new PatroniCluster(nodes, dir);
  }

  private constructor(nodes: readonly PatroniNode[], home: string) {
    this.nodes = nodes;
    this.home = home;
    process.on('exit', this.endNow);
  }

  node(name: string): PatroniNode {
    const node = this.nodes.find((candidate) => candidate.name === name);
    if (node === undefined) throw new Error(`there is no node ${name}`);
    return node;
  }

  /** Waits until a node other than `except` is the leader. */
  async leader(timeoutMs: number, except?: PatroniNode): Promise<PatroniNode> {
    return await until('a database leader', timeoutMs, async () => {
      for (const node of this.nodes) {
        const status = node === except ? undefined : await node.status();
        if (status?.state === 'running' && isLeader(status)) return node;
      }
      return undefined;
    });
  }

  /** Waits until `leader` streams to all `others`, and each reports itself as a replica. */
  async awaitStreaming(leader: PatroniNode, others: readonly string[], timeoutMs: number) {
    const query = "select application_name from pg_stat_replication where state = 'streaming'";
    await until(`${others.join(', ')} to stream from ${leader.name}`, timeoutMs, async () => {
      await Promise.allSettled(this.nodes.map((node) => node.rereadMembers()));
      const streaming = new Set(await leader.sql(query).catch(() => []));
      const states = await Promise.all(others.map((name) => this.node(name).status()));
      const areReplicas = states.every((status) => status?.role === 'replica');
      return areReplicas && others.every((name) => streaming.has(name));
    });
  }

  othersThan(node: PatroniNode): string[] {
    return this.nodes.filter((other) => other !== node).map(({ name }) => name);
  }

  /** Runs patronictl, which is itself a ZooKeeper client. */
  async ctl(...args: string[]): Promise<string> {
    const config = this.nodes[0]?.configFile ?? '';
    return await runAsPostgres(this.home, PATRONICTL, ['-c', config, ...args]).awaitSuccess();
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
    process.off('exit', this.endNow);
  }

  logs(lines = 60): string {
    return this.nodes
      .map(({ name, log }) => `--- ${name}:\n${log.split('\n').slice(-lines).join('\n')}`)
      .join('\n');
  }
}

/** Patroni 3 reports `master`; later versions report `primary`. */
export function isLeader(status: NodeStatus): boolean {
  return status.role === 'master' || status.role === 'primary';
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}

/** setpriv execs the program, so the pid stays the same. */
function runAsPostgres(home: string, command: string, args: readonly string[]): Program {
  const options = { cwd: home, env: { HOME: home, LC_ALL: 'C.UTF-8' } };
  if (!isRoot()) return new Program(command, args, options);
  const userArgs = ['--reuid=postgres', '--regid=postgres', '--init-groups'];
  return new Program('setpriv', [...userArgs, command, ...args], options);
}

function chownToPostgres(file: string): void {
  if (!isRoot()) return;
  const id = (flag: string) => Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' }));
  fs.chownSync(file, id('-u'), id('-g'));
}

/** Polls /proc, because the postmaster is not our child. */
async function endPostmaster(pid: number, signal: NodeJS.Signals): Promise<void> {
  process.kill(pid, signal);
  await until(`PostgreSQL (${pid}) to exit`, END_TIMEOUT_MS, () => {
    return !fs.existsSync(`/proc/${pid}`) || isZombie(pid);
  });
}

function isZombie(pid: number): boolean {
  try {
    return / Z /.test(fs.readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/^.*\)/, ' '));
  } catch {
    return true;
  }
}
