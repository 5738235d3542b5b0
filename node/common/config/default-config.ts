/** Where the package installs zoo.cfg. */
export const CONFIG_DEFAULT = '/etc/picket/zoo.cfg';
