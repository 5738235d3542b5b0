/** Separate from the options, so that the host agent does not load the option parser. */
export const SERVER_DEFAULT = 'localhost:2181';
