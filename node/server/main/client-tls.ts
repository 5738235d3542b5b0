/**
 * TLS for clients: loads the `ssl.*` key and trust stores and enables TLS on the client port. While
 * the stores are unusable, the secure port stays closed and the server runs without it.
 */
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { systemTimers } from '../../common/system/system-clock.ts';
import { TlsAcceptor } from '../../common/tls/acceptor.ts';
import { loadCredentials, RELOAD_INTERVAL_MS } from '../../common/tls/credentials.ts';
import type { Cancel } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { ClientPort } from '../net/client/client-port.ts';

export class ClientTls {
  private readonly config: PeerConfig;
  private readonly port: ClientPort;
  private readonly log: Log;
  private lastReason: string | undefined;
  private cancelTimer: Cancel = () => undefined;
  private isClosed = false;

  constructor(config: PeerConfig, port: ClientPort, log: Log) {
    this.config = config;
    this.port = port;
    this.log = log;
  }

  /** Resolves after the first attempt, and keeps trying in the background if it fails. */
  async start(): Promise<void> {
    const { client } = this.config.tls;
    const needs = { needsKeyStore: true, needsTrustStore: client.clientAuth !== 'none' };
    const credentials = await loadCredentials(client, needs);
    if (this.isClosed) return;
    if (typeof credentials === 'string') {
      if (credentials !== this.lastReason) this.log.error(`no client can use TLS: ${credentials}`);
      this.lastReason = credentials;
      this.cancelTimer = systemTimers.after(RELOAD_INTERVAL_MS, () => void this.start());
      return;
    }
    if (this.lastReason !== undefined)
      this.log.info('loaded the ssl.* stores; clients can use TLS');
    this.cancelTimer = credentials.watch(systemTimers, this.log);
    const acceptor = new TlsAcceptor({
      credentials,
      clientAuth: client.clientAuth,
      allowsPlain: false,
      timeoutMs: client.handshakeTimeoutMs,
      pendingMax: this.config.tlsHandshakesMax || Number.POSITIVE_INFINITY,
      isRateLimited: true,
      timers: systemTimers,
    });
    await this.port.enableTls(acceptor);
  }

  close(): void {
    this.isClosed = true;
    this.cancelTimer();
  }
}
