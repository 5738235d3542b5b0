import { Prng } from '../../../../node/core/prng.ts';
import { datagramContract } from '../../../contract/datagram-contract.ts';
import { type NetworkUnderTest, networkContract } from '../../../contract/network-contract.ts';
import { VirtualTime } from '../../../helpers/sim/virtual-time.ts';
import { SimMachine } from '../../../sim/world/sim-machine.ts';
import { SimNetwork } from '../../../sim/world/sim-network.ts';

const SETTLE_MS = 10_000;
/** Bounds the wait: a condition with side effects can generate new events forever. */
const EVENTS_MAX = 100_000;

function createNetwork(seed: number): NetworkUnderTest {
  const time = new VirtualTime();
  const delays = { delayMaxMs: 5, lateOneIn: 10, lateMaxMs: 300 };
  const network = new SimNetwork(time, new Prng(seed), delays);
  const [server, client] = ['10.0.0.1', '10.0.0.2'].map((address) => {
    const host = new SimMachine(time, address);
    host.startProcess();
    network.add(host);
    return network.of(host);
  });
  if (server === undefined || client === undefined) throw new Error('expected two hosts');
  return {
    server,
    client,
    host: '10.0.0.1',
    clientHost: '10.0.0.2',
    until: async (what, condition) => {
      for (let event = 0; !condition(); event += 1) {
        const isDone = !time.runNext(Number.POSITIVE_INFINITY) || event > EVENTS_MAX;
        await null;
        if (isDone && !condition()) throw new Error(`timed out waiting for ${what}`);
      }
    },
    settle: async () => time.runFor(SETTLE_MS),
  };
}

// Each seed produces different delays, splits and truncations.
for (let seed = 1; seed <= 8; seed += 1) {
  networkContract(`simulated network ${seed}`, () => createNetwork(seed));
  datagramContract(`simulated network ${seed}`, async () => ({
    ...createNetwork(seed),
    ports: [3888, 3888],
  }));
}
