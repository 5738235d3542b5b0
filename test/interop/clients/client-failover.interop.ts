/** Curator and kazoo while Picket's leader is killed. The control: client-controls.long.ts. */
import { clientFailoverTests } from './leader-kills.ts';

clientFailoverTests('Picket');
