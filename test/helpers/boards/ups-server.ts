/**
 * A fake Network UPS Tools service on loopback, with one UPS called `board`. It can also hang or
 * send invalid responses.
 */
import net from 'node:net';
import type { UpsConfig } from '../../../node/common/config/peer-config.ts';
import { claimPorts } from '../net/ports.ts';

export class UpsServer {
  /** By name, as `upsc` shows them. */
  variables: Readonly<Record<string, string>>;
  /** Replaces every response; an empty string suppresses responses. */
  fixedResponse: string | null = null;
  connections = 0;
  private readonly sockets = new Set<net.Socket>();
  private readonly server = net.createServer((socket) => this.serve(socket));

  static async start(variables: Readonly<Record<string, string>>, port = 0): Promise<UpsServer> {
    const service = new UpsServer(variables);
    const ownPort = port || (await claimPorts(1))[0];
    await new Promise<void>((resolve) => service.server.listen(ownPort, '127.0.0.1', resolve));
    return service;
  }

  private constructor(variables: Readonly<Record<string, string>>) {
    this.variables = variables;
  }

  get ups(): UpsConfig {
    const address = this.server.address();
    if (typeof address !== 'object' || address === null)
      throw new Error('the service is not listening');
    return { name: 'board', host: '127.0.0.1', port: address.port };
  }

  async stop(): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    for (const socket of this.sockets) socket.destroy();
    await closed;
  }

  private serve(socket: net.Socket): void {
    this.connections += 1;
    this.sockets.add(socket);
    socket.on('close', () => this.sockets.delete(socket)).on('error', () => undefined);
    let partialLine = '';
    socket.setEncoding('latin1').on('data', (chunk: string) => {
      const lines = `${partialLine}${chunk}`.split('\n');
      partialLine = lines.pop() ?? '';
      for (const line of lines) socket.write(this.fixedResponse ?? `${this.respondTo(line)}\n`);
    });
  }

  private respondTo(line: string): string {
    const [, ups = '', variable = ''] = /^GET VAR (\S+) (\S+)$/.exec(line) ?? [];
    if (ups === '') return 'ERR UNKNOWN-COMMAND';
    if (ups !== 'board') return 'ERR UNKNOWN-UPS';
    const value = this.variables[variable];
    if (value === undefined) return 'ERR VAR-NOT-SUPPORTED';
    return value.startsWith('ERR ') ? value : `VAR board ${variable} "${value}"`;
  }
}
