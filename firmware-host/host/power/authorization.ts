/** The authorization table for power commands. */
import type { PowerAction } from './protocol.ts';

/**
 * - `person`: a user who can open the socket in the data directory (the server's user or root).
 * - `host`: another host agent that has authenticated with the cluster key.
 */
export type PowerRequester = 'person' | 'host';

/** The boards for which an action is allowed. */
type Scope = 'every' | 'own' | 'none';

/** Without a cluster key, other agents are rejected and only the local board can be switched. */
const PERMISSIONS: Readonly<
  Record<PowerAction, Readonly<Record<PowerRequester | 'personWithoutKey', Scope>>>
> = {
  status: /*  */ { person: 'every', personWithoutKey: 'every', host: 'every' },
  on: /*      */ { person: 'every', personWithoutKey: 'own', host: 'every' },
  off: /*     */ { person: 'every', personWithoutKey: 'own', host: 'every' },
  cycle: /*   */ { person: 'every', personWithoutKey: 'own', host: 'every' },
  busy: /*    */ { person: 'none', personWithoutKey: 'none', host: 'every' },
  shutDown: /**/ { person: 'none', personWithoutKey: 'none', host: 'own' },
};

const NO_KEY_PREFIX = 'Without picket.cluster.keyFile';
const DOCS_HINT = 'see docs/host-agent.md, "Authorization"';

export interface AuthorizationRequest {
  readonly requester: PowerRequester;
  readonly deed: PowerAction;
  /** The board that the action (`deed`) applies to. */
  readonly sid: number;
  readonly ownSid: number;
  readonly hasKey: boolean;
}

/** Returns null if the command is allowed, or else a user-facing reason. */
export function denialReason(request: AuthorizationRequest): string | null {
  const { requester, deed, sid, ownSid, hasKey } = request;
  const scope =
    PERMISSIONS[deed][requester === 'person' && !hasKey ? 'personWithoutKey' : requester];
  if (scope === 'every' || (scope === 'own' && sid === ownSid)) return null;
  return hasKey
    ? `The host agent of board ${ownSid} does not accept this command for board ${sid}.`
    : `${NO_KEY_PREFIX}, the host agent of board ${ownSid} cannot switch other boards: ` +
        `${DOCS_HINT}.`;
}
