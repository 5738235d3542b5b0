/**
 * The connections that are not admitted yet. Until they log in, they cause no write, take no
 * admitted client's place, and cannot keep a session alive.
 */
import type { SessionId } from '../../../core/session-id.ts';
import type { ClientConnection } from '../../net/client/client-connection.ts';
import type { ClientLogin } from './client-login.ts';

const REMEMBERED_MAX = 1024;

export class WaitingClients {
  private readonly logins = new Map<ClientConnection, ClientLogin>();
  private readonly unusedOffers = new Set<string>();
  private readonly refusedSessions = new Set<string>();

  add(connection: ClientConnection, login: ClientLogin): void {
    this.logins.set(connection, login);
  }

  remove(connection: ClientConnection): void {
    this.logins.delete(connection);
  }

  /** The oldest connection of the address that has the most. */
  findExpendable(): ClientConnection | undefined {
    const byAddress = new Map<string, ClientConnection[]>();
    let largest: ClientConnection[] = [];
    for (const [connection, { address }] of this.logins) {
      const group = byAddress.get(address) ?? [];
      byAddress.set(address, group);
      if (group.push(connection) > largest.length) largest = group;
    }
    return largest[0];
  }

  /** After a change of the users or addresses. */
  review(): void {
    this.refusedSessions.clear();
    for (const login of [...this.logins.values()]) login.review();
  }

  /** Its client may return for it, as zkCli does while its user types a password. */
  keepOffer(session: SessionId, address: string): void {
    remember(this.unusedOffers, `${session} ${address}`);
  }

  /** True if this session was offered to that address, and has never been created. */
  takeOffer(session: SessionId, address: string): boolean {
    return this.unusedOffers.delete(`${session} ${address}`);
  }

  /** A handshake renews a session, so a removed client would keep its locks by reconnecting. */
  refuseSession(session: SessionId, address: string): void {
    remember(this.refusedSessions, `${session} ${address}`);
  }

  isSessionRefused(session: SessionId, address: string): boolean {
    return this.refusedSessions.has(`${session} ${address}`);
  }
}

function remember(keys: Set<string>, key: string): void {
  const [oldest = ''] = keys.add(key);
  if (keys.size > REMEMBERED_MAX) keys.delete(oldest);
}
