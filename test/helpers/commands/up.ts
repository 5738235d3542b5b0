/** Ports for `picket up` in tests. */
import { makePlan } from '../../../node/cli/up/plan.ts';
import { checkPorts } from '../../../node/cli/up/ports.ts';
import { claimPorts } from '../system/processes.ts';

/** A base port with which all ports of so many peers are free at this moment. */
export async function freeBasePort(peers: number): Promise<number> {
  for (;;) {
    const [basePort = 0] = await claimPorts(1);
    const isFree = await checkPorts(makePlan({ peers, dir: '.', basePort })).then(
      () => true,
      () => false,
    );
    if (isFree) return basePort;
  }
}
