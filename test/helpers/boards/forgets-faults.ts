/**
 * The environment of a peer that remembers no fault of its board, and so takes part at once when a
 * test starts it again: no directory can be made there.
 */
export const FORGETS_FAULTS = { RUNTIME_DIRECTORY: '/dev/null/picket' };
