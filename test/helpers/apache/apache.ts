/**
 * An ensemble of real Apache ZooKeeper servers (see versions.ts) on loopback: the
 * reference that the interop tests compare Picket with. Tests should first call
 * `apacheUnavailableReason()`, and skip with its message.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { isInstalled } from '../../../node/tools/lab/boards/commands.ts';
import {
  apacheUnavailableReason as debianUnavailableReason,
  SMALL_JVM,
} from '../../../node/tools/lab/boards/local/apache-server.ts';
import { fourLetter } from '../admin/four-letter.ts';
import { claimPorts } from '../net/ports.ts';
import {
  type EnsembleServer,
  ProcessEnsemble,
  type ProcessEnsembleOptions,
} from '../servers/ensemble.ts';
import { tempDir } from '../system/temp-dir.ts';
import { isZooKeeper39, ZOOKEEPER, ZOOKEEPER_JARS } from './versions.ts';

export { SMALL_JVM };

export function apacheUnavailableReason(): string | undefined {
  if (!isZooKeeper39) return debianUnavailableReason();
  if (ZOOKEEPER.isPresent() && isInstalled('java')) return undefined;
  return 'Apache ZooKeeper 3.9 or Java is not installed: npm run suite -- install zookeeper';
}

export interface ApacheOptions extends ProcessEnsembleOptions {
  /** Added to the class path. */
  readonly jars?: readonly string[];
  readonly jvmFlags?: readonly string[];
  /** AdminServer ports in sid order; the AdminServer needs the servlet API in `jars`. */
  readonly adminPorts?: readonly number[];
  /** Heap, garbage collector and compiler flags; the default is a small JVM that starts fast. */
  readonly jvmSize?: readonly string[];
}

/** The class path of ZooKeeper, for tests that run a Java client themselves. */
export function apacheClassPath(): string {
  return ZOOKEEPER_JARS.join(path.delimiter);
}

/** The arguments of `java` that start zkCli. Maven Central has the class, but not `zkCli.sh`. */
export const ZKCLI_JAVA_ARGS: readonly string[] = [
  ...SMALL_JVM,
  ...['-cp', apacheClassPath(), 'org.apache.zookeeper.ZooKeeperMain'],
];

export class ApacheEnsemble extends ProcessEnsemble<ApacheOptions> {
  protected readonly servingTimeoutMs = 60_000;
  protected readonly logFiles = ['console.log', 'server.log'];
  private readonly atExit = (): void => {
    for (const child of this.running.values()) child.kill('SIGKILL');
  };

  /** Starts servers 1..n and waits until all serve. A single member is standalone. */
  static async start(n: number, options: ApacheOptions = {}): Promise<ApacheEnsemble> {
    const dir = tempDir();
    const ports = await claimPorts(3 * n);
    const servers: EnsembleServer[] = [];
    for (let sid = 1; sid <= n; sid += 1) {
      const [clientPort, quorumPort, electionPort] = ports.splice(0, 3);
      if (clientPort === undefined || quorumPort === undefined || electionPort === undefined) {
        throw new Error('too few free ports');
      }
      const observer = sid > n - (options.observers ?? 0);
      const home = path.join(dir, String(sid));
      servers.push({ sid, observer, clientPort, quorumPort, electionPort, dir: home });
    }
    const ensemble = new ApacheEnsemble(dir, servers, options);
    process.prependListener('exit', ensemble.atExit);
    return await ensemble.startAll();
  }

  /** The response to a four-letter word, or '' if the server is down. */
  fourLetterWord(sid: number, word: string): Promise<string> {
    return fourLetter(this.server(sid).clientPort, word);
  }

  override async stop(): Promise<void> {
    await super.stop();
    process.off('exit', this.atExit);
  }

  protected prepareServer(server: EnsembleServer): readonly string[] {
    fs.writeFileSync(
      path.join(server.dir, 'log4j.properties'),
      [
        'log4j.rootLogger=INFO, FILE',
        'log4j.appender.FILE=org.apache.log4j.FileAppender',
        `log4j.appender.FILE.File=${path.join(server.dir, 'server.log')}`,
        'log4j.appender.FILE.layout=org.apache.log4j.PatternLayout',
        'log4j.appender.FILE.layout.ConversionPattern=%d{ISO8601} %-5p [%t:%C{1}] %m%n',
        '',
      ].join('\n'),
    );
    const port = this.options.adminPorts?.[server.sid - 1];
    if (port === undefined) return [];
    return ['admin.enableServer=true', 'admin.serverAddress=127.0.0.1', `admin.serverPort=${port}`];
  }

  protected spawnServer(server: EnsembleServer): ChildProcess {
    const console = fs.openSync(path.join(server.dir, 'console.log'), 'a');
    const [program, ...args] = [...(this.options.commandPrefix?.(server.sid) ?? []), 'java'];
    const child = spawn(
      program,
      [
        ...args,
        ...(this.options.jvmSize ?? SMALL_JVM),
        ...['-Djava.net.preferIPv4Stack=true', '-Dzookeeper.jmx.log4j.disable=true'],
        `-Dzookeeper.log.dir=${server.dir}`,
        `-Dlog4j.configuration=file:${path.join(server.dir, 'log4j.properties')}`,
        ...(this.options.jvmFlags ?? []),
        ...[
          '-cp',
          [server.dir, apacheClassPath(), ...(this.options.jars ?? [])].join(path.delimiter),
        ],
        'org.apache.zookeeper.server.quorum.QuorumPeerMain',
        path.join(server.dir, 'zoo.cfg'),
      ],
      { stdio: ['ignore', console, console] },
    );
    fs.closeSync(console);
    return child;
  }
}
