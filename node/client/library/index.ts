/** The entry point of `picket-zk`: a client with recipes, for Picket and Apache ZooKeeper. */
import { lookUpInApplication, setSystemLookup } from '../../common/names/system-lookup.ts';
import type { Client, ConnectOptions } from './api.ts';
import { LibraryClient } from './client.ts';
import { Connection } from './connection.ts';
import { withDefaults } from './defaults.ts';

export type * from './api.ts';
export { bytes, json, text } from './codecs.ts';
export type { ErrorCode, LossReason, Outcome } from './errors.ts';
export { isError, PicketError } from './errors.ts';

/**
 * Opens a session. `servers` is `host:port,host:port/chroot`, where the port defaults to 2181 and
 * the chroot is optional. The servers, logins and TLS default to the commands' variables, such as
 * PICKET_SERVER and PICKET_SASL_FILE.
 */
export async function connect(servers?: string, options: ConnectOptions = {}): Promise<Client> {
  setSystemLookup(lookUpInApplication);
  return new LibraryClient(await Connection.open(...withDefaults(servers, options)));
}
