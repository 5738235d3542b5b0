/**
 * An environment in which a server cannot record board faults, because the directory cannot be
 * created. The server therefore rejoins immediately when a test restarts it.
 */
export const FORGETS_FAULTS = { RUNTIME_DIRECTORY: '/dev/null/picket' };
