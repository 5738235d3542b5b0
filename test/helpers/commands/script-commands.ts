/** One server, a client and a directory, shared by the tests of the commands for scripts. */

import { execFile } from 'node:child_process';
import type { TestContext } from 'node:test';
import { type Client, connect } from '../../../node/client/library/index.ts';
import { TamperingProxy } from '../clients/tampering-proxy.ts';
import { TcpProxy } from '../net/tcp-proxy.ts';
import { PicketEnsemble } from '../servers/picket.ts';
import { Program } from '../system/processes.ts';
import { tempDir } from '../system/temp-dir.ts';
import { MAIN } from './run-picket.ts';

export interface ScriptResult {
  readonly code: number | null;
  /** Decoded as Latin-1, so that each character is one byte. */
  readonly stdout: string;
  readonly stderr: string;
}

/** Defines `picket` for the scripts. */
const PRELUDE = 'picket() { "$NODE" "$MAIN" "$@"; }\n';

export class ScriptFixture {
  readonly client: Client;
  readonly dir = tempDir();
  private readonly ensemble: PicketEnsemble;
  private readonly options: { cwd: string; env: Record<string, string> };

  static async start(): Promise<ScriptFixture> {
    const config = ['maxSessionTimeout=60000', 'znode.container.checkIntervalMs=1000'];
    const ensemble = await PicketEnsemble.start(1, { config });
    return new ScriptFixture(ensemble, await connect(ensemble.connectString));
  }

  private constructor(ensemble: PicketEnsemble, client: Client) {
    this.ensemble = ensemble;
    this.client = client;
    const PICKET_SERVER = ensemble.connectString;
    const env = { NODE: process.execPath, MAIN, PICKET_SERVER, PICKET_LOGIN_FILE: '' };
    this.options = { cwd: this.dir, env };
  }

  /** Runs a shell script to its end. */
  sh(script: string): Promise<ScriptResult> {
    const env = { ...process.env, ...this.options.env };
    const options = { cwd: this.dir, env, encoding: 'latin1', timeout: 120_000 } as const;
    return new Promise((resolve) => {
      const child = execFile('sh', ['-c', PRELUDE + script], options, (_error, stdout, stderr) =>
        resolve({ code: child.exitCode, stdout, stderr }),
      );
      child.stdin?.end();
    });
  }

  /** Starts `picket WORDS`, followed by `-- sh -c SCRIPT` if there is a script. */
  start(t: TestContext, words: string, script?: string): Program {
    const command = script === undefined ? [] : ['--', 'sh', '-c', script];
    return this.spawn(t, process.execPath, [MAIN, ...words.split(' '), ...command]);
  }

  spawn(t: TestContext, command: string, args: readonly string[]): Program {
    const program = new Program(command, args, this.options);
    t.after(() => program.stop());
    return program;
  }

  /** The address of a proxy that drops the server's replies while `isMuted` says so. */
  async proxy(t: TestContext, isMuted: (frame: Buffer) => boolean): Promise<string> {
    const { clientPort } = this.ensemble.server(1);
    const tamper = (frame: Buffer): Buffer[] => (isMuted(frame) ? [] : [frame]);
    const proxy = await TamperingProxy.listen(clientPort, () => tamper);
    t.after(() => proxy.close());
    return proxy.connectString;
  }

  /** The address of a port that ignores its first `count` connections, and relays the rest. */
  async silentServer(t: TestContext, count = Number.POSITIVE_INFINITY): Promise<string> {
    let accepted = 0;
    const proxy = new TcpProxy();
    await proxy.listen((socket) => {
      accepted += 1;
      if (accepted <= count) socket.resume();
      else proxy.connect(socket, this.ensemble.server(1).clientPort).forward();
    });
    t.after(() => proxy.close());
    return proxy.connectString;
  }

  async stop(): Promise<void> {
    await this.client.close();
    await this.ensemble.stop();
  }
}
