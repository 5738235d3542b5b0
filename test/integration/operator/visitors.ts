/** Machines that a closed ensemble admits only while their address or password is on its lists. */
import net from 'node:net';
import { hasCode, ZooKeeperError } from '../../../node/client/session/client-error.ts';
import { withLogins } from '../../../node/client/session/login.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { type Board, PORTS, SESSION_TIMEOUT_MS } from './board.ts';

export const USER = 'alice';
export const LAPTOP = '10.77.0.3';
/** The user's machine, which is never allowed. */
export const PHONE = '10.77.0.4';

export interface Visitor {
  readonly address: string;
  readonly scheme?: 'sasl' | 'digest';
  readonly password?: string;
}

export const VISITORS: readonly Visitor[] = [
  { address: LAPTOP },
  { address: PHONE, scheme: 'sasl', password: 'first-password' },
  { address: PHONE, scheme: 'digest', password: 'second-password' },
];

export class Visit {
  isConnected = false;
  private readonly client: ZooKeeperClient;

  constructor(board: Board, { address, scheme, password = '' }: Visitor) {
    const dial = () => {
      const socket = net.connect({ host: board.host, port: PORTS.client, localAddress: address });
      return socket.once('close', () => this.end());
    };
    this.client = new ZooKeeperClient({
      connectString: board.host,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      dial: withLogins(dial, scheme ? { [scheme]: { user: USER, password } } : {}),
    });
  }

  /** Undefined if the server has neither admitted nor refused it. */
  async isAdmitted(): Promise<boolean | undefined> {
    const timer = setTimeout(() => this.client.detach(), SESSION_TIMEOUT_MS);
    try {
      this.isConnected = true;
      await this.client.connect();
      await this.client.exists('/');
      return true;
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error;
      const isRefused = hasCode(error, ErrorCode.noAuth) || hasCode(error, ErrorCode.authFailed);
      return isRefused ? false : undefined;
    } finally {
      clearTimeout(timer);
    }
  }

  close(): void {
    void this.client.close();
  }

  private end(): void {
    this.isConnected = false;
  }
}
