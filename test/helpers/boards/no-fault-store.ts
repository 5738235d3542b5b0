/**
 * An environment in which a server cannot record board faults, because the directory cannot be
 * created. The server therefore rejoins immediately when a test restarts it.
 */
export const NO_FAULT_STORE_ENV = { RUNTIME_DIRECTORY: '/dev/null/picket' };
