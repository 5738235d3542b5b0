/**
 * The ensemble id identifies the ensemble that a server's data belongs to. Epochs and zxids of two
 * ensembles look alike, so without an id the data with the higher epoch would overwrite the other
 * ensemble's data.
 *
 * The id is provisional until a quorum has stored it, and settled from then on. A provisional id is
 * replaced by the leader's. A settled id never changes, and only a settled id causes a server to
 * reject the servers of another ensemble.
 * leader/id-agreement.ts explains why all members settle on the same id.
 */

export interface EnsembleId {
  /** Sixteen hexadecimal digits. */
  readonly id: string;
  readonly isSettled: boolean;
  /** The epoch of the leader that proposed it. */
  readonly epoch: number;
  /** The ensembles that this one has replaced through recoveries, the latest first. */
  readonly previousIds?: readonly string[];
}

export const ENSEMBLE_ID_DIGITS = 16;

export function isEnsembleIdText(text: unknown): text is string {
  return typeof text === 'string' && text.length === ENSEMBLE_ID_DIGITS && /^[0-9a-f]+$/.test(text);
}

const PREVIOUS_IDS_MAX = 16;

/** Adds the valid ids among `ids`, which come from a file or a peer. */
export function withPreviousIds(ensemble: EnsembleId, ids: unknown): EnsembleId {
  const previousIds = Array.isArray(ids)
    ? ids.filter(isEnsembleIdText).slice(0, PREVIOUS_IDS_MAX)
    : [];
  return previousIds.length === 0 ? ensemble : { ...ensemble, previousIds };
}

export type EnsembleRelation = 'successor' | 'predecessor';

/** What the ensemble `other` is to `own`, if a recovery has replaced one with the other. */
export function relationOf(
  other: Pick<EnsembleId, 'id' | 'previousIds'> | undefined,
  own: Pick<EnsembleId, 'id' | 'previousIds'> | null,
): EnsembleRelation | undefined {
  if (other === undefined || own === null) return undefined;
  if (other.previousIds?.includes(own.id)) return 'successor';
  return own.previousIds?.includes(other.id) ? 'predecessor' : undefined;
}

/** Whether two servers provably hold the data of different ensembles. */
export function areForeign(
  one: EnsembleId | null | undefined,
  other: EnsembleId | null | undefined,
): boolean {
  return one?.isSettled === true && other?.isSettled === true && one.id !== other.id;
}

/** This server's ensemble id, and the write that makes it durable. */
export class EnsembleIdentity {
  private readonly store: (ensemble: EnsembleId) => number;
  private value: EnsembleId | null;
  /** The completion token of the latest write; null once that write is durable. */
  private pendingToken: number | null = null;
  private callbacks: (() => void)[] = [];

  /** `store` starts writing the id to disk and returns the completion token. */
  constructor(stored: EnsembleId | null, store: (ensemble: EnsembleId) => number) {
    this.store = store;
    this.value = stored;
  }

  /** Null until a leader has proposed one. Its write may still be in progress. */
  get current(): EnsembleId | null {
    return this.value;
  }

  /** Whether this server's id is settled, and `other` is the same id. */
  isSharedBy(other: EnsembleId | null | undefined): boolean {
    return this.value?.isSettled === true && this.value.id === other?.id;
  }

  /** Replaces a provisional id. Does nothing if the id is settled. */
  adopt(ensemble: EnsembleId): void {
    if (this.value?.isSettled === true) return;
    this.value = ensemble;
    this.pendingToken = this.store(ensemble);
  }

  /** Calls `callback` when `current` is durable, unless this server has left its role by then. */
  whenStored(callback: () => void): void {
    if (this.pendingToken === null) callback();
    else this.callbacks.push(callback);
  }

  stored(token: number): void {
    if (token !== this.pendingToken) return;
    this.pendingToken = null;
    for (const callback of this.callbacks.splice(0)) callback();
  }

  leaveRole(): void {
    this.callbacks = [];
  }
}
