/** The interface and helpers shared by cluster TLS and certificate-based TLS. */

import type { SecureConnection, TlsAcceptor } from '../../../../common/tls/acceptor.ts';
import { errorCode } from '../../../../core/system-error.ts';
import { ClosedError, type GuardedSocket } from './guarded-socket.ts';
import type { PeerPortName } from './peer-security.ts';
import { Refusal } from './refusals.ts';

export interface DialTarget {
  readonly sid: number;
  readonly host: string;
  readonly port: PeerPortName;
}

/** Both handshake methods reject with a Refusal if the reason for the failure is known. */
export interface TlsMethod {
  dial(socket: GuardedSocket, target: DialTarget): Promise<void>;
  /** Called once the first TLS record has been received. */
  accept(socket: GuardedSocket, port: PeerPortName): Promise<void>;
}

export function acceptTls(socket: GuardedSocket, acceptor: TlsAcceptor): Promise<SecureConnection> {
  return new Promise((resolve, reject) => {
    acceptor.accept(socket.detach(), (result) => {
      if (result.kind === 'tls') {
        socket.attach(result.socket);
        return resolve(result);
      }
      // Servers often cancel their own dials, so a peer that only disconnects is not logged.
      const isExplained =
        result.kind === 'refused' &&
        (result.cause === 'timeout' || !isLostConnection(result.error));
      reject(isExplained ? new Refusal(result.reason) : new ClosedError());
    });
  });
}

function isLostConnection(error: Error | undefined): boolean {
  return error === undefined || ['ECONNRESET', 'EPIPE'].includes(errorCode(error));
}
