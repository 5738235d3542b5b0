/** Ports for `picket up` in tests. */
import { BASE_PORT_DEFAULT, makePlan } from '../../../node/tools/cli/up/plan.ts';
import { claimPorts } from '../net/ports.ts';

/** Claims all ports for an ensemble of this size, and returns their base port. */
export async function freeBasePort(peers: number): Promise<number> {
  const offsets = makePlan({ peers, dir: '.' }).ports.map(({ port }) => port - BASE_PORT_DEFAULT);
  const [basePort = 0] = await claimPorts(1, offsets);
  return basePort;
}
