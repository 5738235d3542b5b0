/** The logins with which root becomes the super user. No password is shown to the network. */
import fs from 'node:fs';
import type { FirstLogin, Logins, UserPassword } from '../../../client/session/login.ts';
import type { Transport } from '../../../client/session/transport.ts';
import { readJaasFile } from '../../../common/config/jaas.ts';
import { ACCEPTED, createProof, isChallenge } from '../../../common/formats/key-proof.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import type { ClusterKey } from '../../../core/boards/key-forms.ts';
import { isLoopback } from '../../../server/net/names.ts';
import type { BoardAccess } from './board-access.ts';
import { isReadable, readJaasLogin, secretFileOf } from './client-logins.ts';

export interface SuperLoginOptions {
  readonly channel: 'socket' | 'tls' | 'tcp';
  readonly key: ClusterKey | undefined;
  /** For ZooKeeper, Picket 0.8.0, and servers without a cluster key. */
  readonly password: UserPassword | undefined;
  /** The SASL login is not only a fallback: the user may rely on its id. */
  readonly keepsSasl: boolean;
  readonly onWithheld: () => void;
}

/** Each costs a connection, and a warning in the log of a server that refuses it. */
const FALLBACK_USERS_MAX = 4;

export function superLogin(options: SuperLoginOptions): FirstLogin {
  const { channel, key, password, keepsSasl, onWithheld } = options;
  return async (transport, exchange, sasl) => {
    const mayBeAccepted = key !== undefined || channel === 'socket';
    let reply = mayBeAccepted ? await exchange(new Uint8Array()) : null;
    if (reply !== null && isChallenge(reply)) {
      const server = { address: transport.remoteAddress, port: transport.remotePort };
      reply = key === undefined ? null : await exchange(createProof(key, reply, server));
    }
    if (reply?.equals(ACCEPTED)) return { sasl: keepsSasl ? sasl : undefined };
    const isPrivate = channel !== 'tcp' || staysOnBoard(transport);
    if (!isPrivate) onWithheld();
    return { sasl, digest: isPrivate ? password : undefined, saslChallenge: reply ?? undefined };
  };
}

/**
 * A server that requires logins and does not know root may still admit this board's SASL users.
 * Without a super login, the JAAS file's own client goes first, because it may be a super user.
 */
export function readFallbackLogins(
  { file, sasl }: BoardAccess,
  hasPassword: boolean,
  mayUseUsers: boolean,
): Pick<Logins, 'sasl' | 'fallback'> {
  const { jaasFile = '', clientSection, serverSection } = sasl;
  const client = attempt(() => readJaasLogin(jaasFile, clientSection, true));
  const users = attempt(() => [...readJaasFile(jaasFile).users(serverSection)]) ?? [];
  const saslLogins = [
    ...(client && hasPassword ? [client] : []),
    ...users.slice(-FALLBACK_USERS_MAX).map(([user, password]) => ({ user, password })),
  ];
  const files = [secretFileOf(file, 'super-login'), jaasFile];
  const remedy = files.some((it) => fs.existsSync(it) && !isReadable(it))
    ? "only root can read this board's; run this command with sudo"
    : "accepts neither this board's cluster key nor its other logins; " +
      'compare the boards with sudo picket doctor';
  const fallback = { saslLogins: mayUseUsers ? saslLogins : [], remedy };
  return { sasl: hasPassword ? undefined : client, fallback };
}

/** Judges the connection itself, because any host may answer for a name. */
function staysOnBoard({ localAddress, remoteAddress = '' }: Transport): boolean {
  return isLoopback(remoteAddress) || remoteAddress === localAddress;
}
