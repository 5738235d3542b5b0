/**
 * A test program that checks that in-process clients do not keep a process alive. Two of three
 * servers stop; the third receives requests that cannot complete, and then stops too.
 */
import { LocalEnsemble } from '../servers/local-ensemble.ts';

const GUEST = { address: '10.0.0.7', auth: [] };

const ensemble = await LocalEnsemble.start(3);
const [last, ...others] = ensemble.servers;
if (last === undefined) throw new Error('expected three servers');
const client = last.inProcessClients.clientFor(GUEST);
await client.create('/a', '');
await Promise.all(others.map((server) => server.stop()));
const ignore = (): void => undefined;
client.setData('/a', 'never').catch(ignore);
last.inProcessClients
  .clientFor({ ...GUEST, address: '10.0.0.8' })
  .getData('/a')
  .catch(ignore);
await ensemble.stop();
process.stdout.write('stopped without a quorum\n');
