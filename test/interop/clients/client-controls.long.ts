/** The control for client-failover.interop.ts: the same programs and kills on ZooKeeper. */
import { clientFailoverTests } from './leader-kills.ts';

clientFailoverTests('ZooKeeper');
