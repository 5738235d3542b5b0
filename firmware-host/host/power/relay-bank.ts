/** The relays that this host agent can reach. Each is opened on first use. */
import { type Relay, RelayError } from '../../relays/relay.ts';

type RelayOpener = () => Promise<Relay>;

/**
 * Keyed by the id of the server that the relay powers. An entry is replaced when its
 * `picket.power.N` line changes.
 */
export type RelayOpeners = ReadonlyMap<number, RelayOpener>;

export interface RelayRules {
  /** Why the relay of a server must not be used, or null. */
  readonly findProblem: (sid: number) => string | null;
  /** Whether this agent has switched the board off. If so, its relay is kept to switch it on. */
  readonly isCut: (sid: number) => boolean;
}

export interface RelayState {
  readonly relay: Relay;
  /** Null if the device cannot report its state. */
  readonly isOn: boolean | null;
}

export class RelayBank {
  private readonly openers: RelayOpeners;
  private readonly rules: RelayRules | undefined;
  private readonly opened = new Map<number, { opener: RelayOpener; relay: Promise<Relay> }>();

  constructor(openers: RelayOpeners, rules?: RelayRules) {
    this.rules = rules;
    this.openers = openers;
  }

  get sids(): readonly number[] {
    return [...this.openers.keys()].sort((a, b) => a - b);
  }

  /** Rejects with a RelayError if the device does not respond. */
  async query(sid: number): Promise<RelayState> {
    const relay = await this.open(sid);
    return { relay, isOn: await relay.isOn() };
  }

  /**
   * Call after `query`. Throws a RelayError if the relay's configuration is outdated. Such a relay
   * may restore power, but must not cut it.
   */
  checkMayCut(sid: number): void {
    const problem = this.rules?.findProblem(sid) ?? null;
    if (problem !== null) throw new RelayError(problem);
    if (this.opened.get(sid)?.opener === this.openers.get(sid)) return;
    throw new RelayError(
      `picket.power.${sid} has changed while the board is off: switch it on first`,
    );
  }

  async close(): Promise<void> {
    await Promise.all([...this.opened.keys()].map((sid) => this.closeRelay(sid)));
  }

  /** Unlike `query`, this does not contact the device. */
  open(sid: number): Promise<Relay> {
    const isCut = this.rules?.isCut(sid) === true;
    const problem = isCut ? null : (this.rules?.findProblem(sid) ?? null);
    if (problem !== null) return Promise.reject(new RelayError(problem));
    const cached = this.opened.get(sid);
    const opener = this.openers.get(sid);
    if (cached !== undefined && (isCut || cached.opener === opener)) return cached.relay;
    void this.closeRelay(sid);
    if (opener === undefined) {
      const remedy = `add a line picket.power.${sid} to zoo.cfg`;
      return Promise.reject(new RelayError(`no relay is configured for board ${sid}: ${remedy}`));
    }
    const relay = opener();
    this.opened.set(sid, { opener, relay });
    relay.catch(() => this.opened.delete(sid));
    return relay;
  }

  private async closeRelay(sid: number): Promise<void> {
    const relay = this.opened.get(sid)?.relay;
    this.opened.delete(sid);
    await relay?.then((it) => it.close()).catch(() => undefined);
  }
}
