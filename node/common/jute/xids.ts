/** Reserved xids for messages outside the request sequence, which starts at 1. */
export const Xid = {
  notification: -1,
  ping: -2,
  auth: -4,
  /** setWatches and setWatches2. */
  setWatches: -8,
  /** Picket only: a sync probe whose reply may overtake others (docs/reference/consistency.md). */
  renewal: -80,
  /** Picket only: the SASL tokens of formats/key-proof.ts. */
  superLogin: -81,
} as const;
