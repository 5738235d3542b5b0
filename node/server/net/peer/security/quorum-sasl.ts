/**
 * SASL DIGEST-MD5 between servers, as in ZooKeeper. On the election port, it follows the initial
 * message, even if that message only asks the peer to connect back. On the quorum port, it comes
 * first.
 *
 *   dialer     inProgress, empty token             inProgress, response
 *   listener                inProgress, challenge               success, rspauth (or error)
 */

import {
  DigestMd5Client,
  DigestMd5Server,
  hashPasswords,
  QUORUM_SERVICE,
  SaslError,
  type SaslLogin,
  type SaslUsers,
} from '../../../../common/formats/digest-md5.ts';
import { JuteError } from '../../../../common/jute/errors.ts';
import { isProbe, readInitialMessage } from '../../../../common/jute/initial-message.ts';
import {
  AUTH_MAGIC,
  AuthStatus,
  encodeAuthPacket,
  readAuthPacket,
} from '../../../../common/jute/quorum-auth.ts';
import type { Timers } from '../../../../core/clock.ts';
import { errorCode, errorMessage } from '../../../../core/system-error.ts';
import type { GuardedSocket } from './guarded-socket.ts';
import type { PeerPortName } from './peer-security.ts';
import { explainNotice, Refusal, SuspectedRefusal } from './refusals.ts';

export interface QuorumSaslOptions {
  readonly users: SaslUsers;
  /** Undefined if this server connects without SASL. */
  readonly login: SaslLogin | undefined;
  /** Whether connecting peers must log in. */
  readonly isRequired: boolean;
  readonly timers: Timers;
}

/**
 * How long to wait for an optional login. A peer without SASL may send nothing after its initial
 * message.
 */
const OPTIONAL_WAIT_MS = 1000;
const NOT_ENABLED = 'SASL is not enabled there; set quorum.auth.enableSasl=true on all servers';

export class QuorumSasl {
  private readonly options: QuorumSaslOptions;

  constructor(options: QuorumSaslOptions) {
    this.options = options;
  }

  get logsIn(): boolean {
    return this.options.login !== undefined;
  }

  /** Sends `preamble`, then logs in. Rejects with a Refusal unless the dial was abandoned. */
  async dial(socket: GuardedSocket, preamble: Uint8Array): Promise<void> {
    const { login } = this.options;
    if (login === undefined) return;
    const client = new DigestMd5Client(QUORUM_SERVICE, login);
    try {
      socket.send(Buffer.concat([preamble, encodeAuthPacket(AuthStatus.inProgress)]));
      const notice = await socket.peek(1);
      if (notice[0] !== AUTH_MAGIC[0]) throw new Refusal(explainNotice(notice) ?? NOT_ENABLED);
      const challenge = await receive(socket, AuthStatus.inProgress);
      socket.send(encodeAuthPacket(AuthStatus.inProgress, client.respond(challenge)));
      client.verify(await receive(socket, AuthStatus.success));
    } catch (error) {
      if (error instanceof Refusal || socket.isAbandoned) throw error;
      if (errorCode(error).startsWith('ERR_SSL_')) throw new Refusal(errorMessage(error));
      if (!(error instanceof SaslError || error instanceof JuteError)) {
        throw new SuspectedRefusal('it closes the connection before SASL completes; see its log');
      }
      const remedy = "compare this server's QuorumLearner login with the QuorumServer users there";
      throw new Refusal(`SASL failed: ${error.message}; ${remedy}`);
    }
  }

  /**
   * Authenticates an incoming connection, and rejects with a Refusal if it must be closed. As in
   * ZooKeeper, a peer whose optional login failed is still accepted; the result is then the reason
   * for the failure, and otherwise null.
   */
  async accept(socket: GuardedSocket, port: PeerPortName): Promise<string | null> {
    const { isRequired } = this.options;
    const failed = encodeAuthPacket(AuthStatus.error);
    let preamble: Buffer = Buffer.alloc(0);
    try {
      let waitMs = isRequired ? null : OPTIONAL_WAIT_MS;
      if (port === 'election') {
        const message = await socket.parse(readInitialMessage);
        preamble = socket.take(message.bytesUsed);
        // No need to wait: only Picket sends probes (see `encodeProbe`), and it sends its first
        // SASL token in the same write.
        if (isProbe(message)) waitMs = 0;
      }
      if ((await this.peekByte(socket, waitMs)) === AUTH_MAGIC[0])
        await this.authenticatePeer(socket);
      else if (isRequired) {
        throw new Refusal('it did not log in, and quorum.auth.serverRequireSasl is true', failed);
      }
      return null;
    } catch (error) {
      if (error instanceof JuteError) throw new Refusal(error.message);
      if (!(error instanceof SaslError)) throw error;
      const reason = `its SASL login failed: ${error.message}`;
      if (isRequired) throw new Refusal(reason, failed);
      socket.send(failed);
      return reason;
    } finally {
      socket.putBack(preamble);
    }
  }

  private async authenticatePeer(socket: GuardedSocket): Promise<void> {
    const server = new DigestMd5Server(
      QUORUM_SERVICE,
      hashPasswords(QUORUM_SERVICE, this.options.users),
    );
    await receive(socket, AuthStatus.inProgress);
    socket.send(encodeAuthPacket(AuthStatus.inProgress, server.challenge()));
    const { token } = server.verify(await receive(socket, AuthStatus.inProgress));
    socket.send(encodeAuthPacket(AuthStatus.success, token));
  }

  /** The next byte; undefined if the connection closes or `waitMs` passes first. */
  private peekByte(socket: GuardedSocket, waitMs: number | null): Promise<number | undefined> {
    return new Promise((resolve) => {
      const finish = (): void => {
        cancel?.();
        resolve(socket.received[0]);
      };
      const cancel = waitMs === null ? null : this.options.timers.after(waitMs, finish);
      if (waitMs === 0) finish();
      else socket.peek(1).then(finish, finish);
    });
  }
}

async function receive(socket: GuardedSocket, expectedStatus: number): Promise<Buffer> {
  const { status, token, bytesUsed } = await socket.parse(readAuthPacket);
  socket.take(bytesUsed);
  if (status === expectedStatus) return token;
  throw new SaslError(status === AuthStatus.error ? 'login rejected' : 'unexpected status');
}
