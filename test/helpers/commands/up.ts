/** Ports for `picket up` in tests. */
import { makePlan } from '../../../node/cli/up/plan.ts';
import { checkPorts } from '../../../node/cli/up/ports.ts';
import { claimPorts } from '../system/processes.ts';

/** A base port at which all ports for an ensemble of this size are currently free. */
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
