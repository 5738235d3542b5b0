/**
 * A test program that checks that in-process clients do not keep a process alive. Two of three
 * servers stop; the third receives requests that cannot complete, and then stops too.
 */
import { LocalPeers } from '../servers/local-peers.ts';

const GUEST = { address: '10.0.0.7', auth: [] };

const peers = await LocalPeers.start(3);
const [last, ...others] = peers.peers;
if (last === undefined) throw new Error('expected three servers');
const client = last.inner.clientFor(GUEST);
await client.create('/a', '');
await Promise.all(others.map((peer) => peer.stop()));
const ignore = (): void => undefined;
client.setData('/a', 'never').catch(ignore);
last.inner
  .clientFor({ ...GUEST, address: '10.0.0.8' })
  .getData('/a')
  .catch(ignore);
await peers.stop();
process.stdout.write('stopped without a quorum\n');
