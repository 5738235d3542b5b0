/** An in-process connection passes the same contract tests as a network connection. */
import { connectionContract } from '../../../contract/network-contract.ts';
import { PairNetwork } from '../../../helpers/net/pair-network.ts';
import { eventually, runIterations } from '../../../helpers/system/processes.ts';

connectionContract('socket pair', () => {
  const network = new PairNetwork();
  return {
    server: network,
    client: network,
    host: '10.0.0.1',
    clientHost: '10.0.0.1',
    until: eventually,
    settle: () => runIterations(),
  };
});
