/**
 * The sync probe: a `sync` whose reply shows whether the leader confirmed it with a quorum. Without
 * that confirmation, the reply echoes the path of the request. See docs/reference/consistency.md.
 */

export const SYNC_PROBE_PATH = '/zookeeper/picket/sync';
/** The path in the reply to a probe that a quorum confirmed. */
export const SYNC_CONFIRMED_PATH = '/zookeeper/picket/sync/confirmed';
