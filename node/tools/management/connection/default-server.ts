/** Kept out of connection-options.ts, so that the host agent does not load the option parser. */
export const SERVER_DEFAULT = 'localhost:2181';
