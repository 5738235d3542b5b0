/** The default port and the limits of an invitation. */

export const INVITATION_PORT = 2887;
export const MESSAGE_BYTES_MAX = 128 * 1024;
export const HANDSHAKE_TIMEOUT_MS = 10_000;
export const CONNECTIONS_MAX = 32;
/** An address with this many failed handshakes is ignored. */
export const FAILURES_MAX = 10;
/** The invitation ends once handshakes from this many addresses have failed. */
export const FAILED_ADDRESSES_MAX = 100;
/** How long one step of a join may keep other boards waiting. */
export const STEP_TIMEOUT_MS = 180_000;
