/** The authorization table for power commands. */

import { helpCommand } from '../../../node/common/formats/command-text.ts';
import type { PowerAction } from './protocol.ts';

/**
 * - `person`: a user who can open the socket in the data directory (the server's user or root).
 * - `host`: another host agent that has authenticated with the cluster key.
 */
export type PowerRequester = 'person' | 'host';

/** The boards that an action may target: any board, only this agent's board, or none. */
type Scope = 'any' | 'own' | 'none';

/** Without a cluster key, other agents are rejected and only the local board can be switched. */
const PERMISSIONS: Readonly<
  Record<PowerAction, Readonly<Record<PowerRequester | 'personWithoutKey', Scope>>>
> = {
  status: /*  */ { person: 'any', personWithoutKey: 'any', host: 'any' },
  on: /*      */ { person: 'any', personWithoutKey: 'own', host: 'any' },
  off: /*     */ { person: 'any', personWithoutKey: 'own', host: 'any' },
  cycle: /*   */ { person: 'any', personWithoutKey: 'own', host: 'any' },
  busy: /*    */ { person: 'none', personWithoutKey: 'none', host: 'any' },
  shutDown: /**/ { person: 'none', personWithoutKey: 'none', host: 'own' },
};

const NO_KEY_PREFIX = 'Without picket.cluster.keyFile';

export interface AuthorizationRequest {
  readonly requester: PowerRequester;
  readonly deed: PowerAction;
  /** The board that the action applies to. */
  readonly sid: number;
  readonly ownSid: number;
  readonly hasKey: boolean;
}

/** Returns null if the command is allowed, or else a user-facing reason. */
export function denialReason(request: AuthorizationRequest): string | null {
  const { requester, deed: action, sid, ownSid, hasKey } = request;
  const scope =
    PERMISSIONS[action][requester === 'person' && !hasKey ? 'personWithoutKey' : requester];
  if (scope === 'any' || (scope === 'own' && sid === ownSid)) return null;
  return hasKey
    ? `The host agent of board ${ownSid} does not accept this command for board ${sid}.`
    : `${NO_KEY_PREFIX}, the host agent of board ${ownSid} cannot switch other boards: ` +
        `see ${helpCommand('hardware/host-agent#authorization')}.`;
}
