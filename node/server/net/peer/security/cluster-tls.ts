/**
 * TLS 1.3 with a pre-shared key that is derived from the cluster key, so it needs no certificates,
 * host names or clocks. Every handshake includes a key exchange, which gives forward secrecy.
 *
 *   KEY_ID     HKDF-SHA256(key, "picket cluster key id"), 8 bytes in hex
 *   PSK        HKDF-SHA256(key, "picket cluster tls PORT LISTENER_SID"), 32 bytes
 *
 * Each port of each server has its own PSK, so a connection diverted to another port fails.
 */
import { hkdfSync } from 'node:crypto';
import tls from 'node:tls';
import { TlsAcceptor } from '../../../../common/tls/acceptor.ts';
import { pskContextOptions } from '../../../../common/tls/context-options.ts';
import { acceptedKeys, type ClusterKey } from '../../../../core/boards/key-forms.ts';
import type { Timers } from '../../../../core/clock.ts';
import { errorCode, errorMessage } from '../../../../core/system-error.ts';
import type { GuardedSocket } from './guarded-socket.ts';
import { findKeyIdentity, formatKeyIdentity } from './key-identity.ts';
import type { PeerPortName } from './peer-security.ts';
import { encodeAlert, KeyRefusal, Refusal, SuspectedRefusal } from './refusals.ts';
import { acceptTls, type DialTarget, type TlsMethod } from './tls-method.ts';

const KEY_REMEDY = 'use the same picket.cluster.keyFile on all servers';

export class ClusterTls implements TlsMethod {
  private readonly sid: number;
  private readonly key: Uint8Array;
  private readonly keyId: string;
  private readonly keysById: ReadonlyMap<string, Uint8Array>;
  private readonly secureContext: tls.SecureContext;
  private readonly acceptors: Readonly<Record<PeerPortName, TlsAcceptor>>;

  constructor(sid: number, key: ClusterKey, timeoutMs: number, timers: Timers) {
    this.sid = sid;
    this.key = key.first;
    this.keyId = deriveKeyId(key.first);
    this.keysById = new Map(acceptedKeys(key).map((it) => [deriveKeyId(it), it]));
    this.secureContext = tls.createSecureContext(pskContextOptions());
    // The context has no certificate, so no handshake can succeed without a key.
    const newAcceptor = (port: PeerPortName): TlsAcceptor =>
      new TlsAcceptor({
        credentials: undefined,
        context: () => this.secureContext,
        clientAuth: 'none',
        findKey: (identity) => {
          const offered = this.keysById.get(findKeyIdentity(identity)?.keyId ?? '');
          return offered === undefined ? undefined : derivePsk(offered, port, sid);
        },
        allowsPlain: false,
        timeoutMs,
        isRateLimited: false,
        timers,
      });
    this.acceptors = { election: newAcceptor('election'), quorum: newAcceptor('quorum') };
  }

  async dial(socket: GuardedSocket, { sid, port }: DialTarget): Promise<void> {
    const identity = formatKeyIdentity({ keyId: this.keyId, sid });
    const options = {
      secureContext: this.secureContext,
      pskCallback: () => ({ identity, psk: derivePsk(this.key, port, sid) }),
      // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn it off.
      rejectUnauthorized: true,
      checkServerIdentity: () => new Error('it presented a certificate instead of the cluster key'),
    };
    try {
      await socket.dialTls((raw) => tls.connect({ ...options, socket: raw }));
    } catch (error) {
      throw socket.isAbandoned ? error : explainFailedDial(error);
    }
    socket.isAuthenticated = true;
  }

  /** Refuses a peer with an unknown key id before doing any cryptographic work. */
  async accept(socket: GuardedSocket, port: PeerPortName): Promise<void> {
    const identity = findKeyIdentity(socket.received.toString('latin1'));
    if (identity === null || !this.keysById.has(identity.keyId)) {
      const reason = `it has a different cluster key; ${KEY_REMEDY}`;
      throw new KeyRefusal(reason, encodeAlert('unknownPskIdentity'));
    }
    if (identity.sid !== this.sid) {
      const reason = `it expects server ${identity.sid} here; check myid and the server lines`;
      throw new Refusal(reason, encodeAlert('accessDenied'));
    }
    const { keyIdentity } = await acceptTls(socket, this.acceptors[port]).catch(
      (error: unknown) => {
        if (!(error instanceof Refusal)) throw error;
        throw new Refusal(`it did not prove that it has the cluster key: ${error.message}`);
      },
    );
    if (keyIdentity === undefined) throw new Refusal('it did not use the cluster key');
    socket.isAuthenticated = true;
  }
}

function deriveKeyId(key: Uint8Array): string {
  return Buffer.from(hkdfSync('sha256', key, '', 'picket cluster key id', 8)).toString('hex');
}

function derivePsk(key: Uint8Array, port: PeerPortName, sid: number): Buffer {
  return Buffer.from(hkdfSync('sha256', key, '', `picket cluster tls ${port} ${sid}`, 32));
}

/** Node reports a TLS alert in the error's code or message, depending on its version. */
function explainFailedDial(error: unknown): Refusal {
  const text = `${errorCode(error)} ${errorMessage(error)}`;
  if (/unknown.psk.identity/i.test(text))
    return new KeyRefusal(`the cluster key differs; ${KEY_REMEDY}`);
  if (/alert.(access.denied|decrypt.error|illegal.parameter)/i.test(text)) {
    return new Refusal('another server or port answers there; check myid and the server lines');
  }
  return new SuspectedRefusal(
    'TLS with the cluster key is not accepted there; do not set picket.cluster.tls to prefer or ' +
      'require while any server has it off, or runs ZooKeeper',
  );
}
