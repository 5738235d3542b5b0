/**
 * The ensemble id identifies the ensemble that a server's data belongs to. Epochs and zxids of two
 * ensembles look alike, so without an id the data with the higher epoch would overwrite the other
 * ensemble's data.
 *
 * The id is provisional until a quorum has stored it, and settled from then on. A provisional id is
 * replaced by the leader's. A settled id never changes. Only a settled id or a restore causes a
 * server to reject the servers of another ensemble.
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
  /** Present if the ensemble began with `picket restore`. */
  readonly restore?: RestoreOrigin;
}

/**
 * Boards are restored one by one, so they cannot agree on an id. Until their first leader has
 * settled one, they recognize each other by the backup. The backup cannot be the id itself, because
 * it may be restored more than once.
 */
export interface RestoreOrigin {
  /** A fingerprint of the backup, in the format of an id. */
  readonly backup: string;
  /** The ids that the board had before. Unlike `previousIds`, they never stop a server. */
  readonly replacedIds: readonly string[];
}

export const ENSEMBLE_ID_DIGITS = 16;

export function isEnsembleIdText(text: unknown): text is string {
  return typeof text === 'string' && text.length === ENSEMBLE_ID_DIGITS && /^[0-9a-f]+$/.test(text);
}

const PREVIOUS_IDS_MAX = 16;

/** Adds the valid ids among `ids`, which come from a file or a peer. */
export function withPreviousIds(ensemble: EnsembleId, ids: unknown): EnsembleId {
  const previousIds = validIds(ids);
  return previousIds.length === 0 ? ensemble : { ...ensemble, previousIds };
}

/** Adds the origin if `backup` is valid. The values come from a file or a peer. */
export function withRestore(ensemble: EnsembleId, backup: unknown, ids: unknown): EnsembleId {
  if (!isEnsembleIdText(backup)) return ensemble;
  return { ...ensemble, restore: { backup, replacedIds: validIds(ids) } };
}

/** Validates a decoded value from a peer. Null means "no id", undefined "missing or invalid". */
export function parseEnsembleId(value: unknown): EnsembleId | null | undefined {
  if (value === null) return null;
  const { id, isSettled, epoch, previousIds, restore }: Record<string, unknown> = Object(value);
  if (!isEnsembleIdText(id) || typeof isSettled !== 'boolean') return undefined;
  if (typeof epoch !== 'number' || !Number.isSafeInteger(epoch) || epoch < 0) return undefined;
  const { backup, replacedIds }: Record<string, unknown> = Object(restore);
  return withRestore(withPreviousIds({ id, isSettled, epoch }, previousIds), backup, replacedIds);
}

function validIds(ids: unknown): string[] {
  return Array.isArray(ids) ? ids.filter(isEnsembleIdText).slice(0, PREVIOUS_IDS_MAX) : [];
}

/** Whether the data was restored and has had no leader since. Its id is then a placeholder. */
export function isFreshRestore(ensemble: EnsembleId | null | undefined): boolean {
  return ensemble?.restore !== undefined && ensemble.epoch === 0;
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
  if (!one || !other || one.id === other.id) return false;
  return (one.isSettled && other.isSettled) || excludes(one, other) || excludes(other, one);
}

/** Whether restored data must stay apart from `other`. */
function excludes({ restore }: EnsembleId, other: EnsembleId): boolean {
  if (restore === undefined) return false;
  if (other.restore === undefined) return other.isSettled;
  if (other.restore.backup !== restore.backup) return true;
  return restore.replacedIds.includes(other.id);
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

  /** Whether this server can tell which others hold data of its own ensemble. */
  get knowsItsPeers(): boolean {
    return this.isSharedBy(this.value);
  }

  /** Whether this server's id is settled, and `other` is the same; or both are freshly restored. */
  isSharedBy(other: EnsembleId | null | undefined): boolean {
    if (isFreshRestore(this.value)) return isFreshRestore(other) && !areForeign(this.value, other);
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
