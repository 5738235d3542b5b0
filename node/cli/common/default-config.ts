/** Kept out of config-option.ts, so that the daemons do not load the option parser. */
export const CONFIG_DEFAULT = '/etc/picket/zoo.cfg';
