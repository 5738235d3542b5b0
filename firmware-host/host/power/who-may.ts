/** Who may have done what: the one place that says so. */
import type { Deed } from './orders.ts';

/**
 * person: whoever may open the socket in the data directory, which is the peer's user and root.
 * host: another host, which has proved that it has the cluster key.
 */
export type Asker = 'person' | 'host';

/** Of which boards. */
type Reach = 'every' | 'own' | 'none';

/** Without a cluster key no other host is heard, and this one answers for its own board alone. */
const MAY: Readonly<Record<Deed, Readonly<Record<Asker | 'personWithoutKey', Reach>>>> = {
  status: /*  */ { person: 'every', personWithoutKey: 'every', host: 'every' },
  on: /*      */ { person: 'every', personWithoutKey: 'own', host: 'every' },
  off: /*     */ { person: 'every', personWithoutKey: 'own', host: 'every' },
  cycle: /*   */ { person: 'every', personWithoutKey: 'own', host: 'every' },
  busy: /*    */ { person: 'none', personWithoutKey: 'none', host: 'every' },
  shutDown: /**/ { person: 'none', personWithoutKey: 'none', host: 'own' },
};

const NO_KEY = 'Without picket.cluster.keyFile';
const SEE = 'see docs/host-agent.md, "Authorization"';

export interface Question {
  readonly asker: Asker;
  readonly deed: Deed;
  /** The board that it is about. */
  readonly sid: number;
  readonly ownSid: number;
  readonly hasKey: boolean;
}

/** Null when it may be done, else why not, in a sentence for people. */
export function whyNot({ asker, deed, sid, ownSid, hasKey }: Question): string | null {
  const reach = MAY[deed][asker === 'person' && !hasKey ? 'personWithoutKey' : asker];
  if (reach === 'every' || (reach === 'own' && sid === ownSid)) return null;
  return hasKey
    ? `The host of board ${ownSid} does not do this for board ${sid}.`
    : `${NO_KEY}, the host of board ${ownSid} switches no other board: ${SEE}.`;
}
