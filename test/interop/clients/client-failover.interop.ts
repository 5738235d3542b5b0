/** Curator and kazoo while Picket's leader is killed. The control is in `ecosystem`. */
import { clientFailoverTests } from './leader-kills.ts';

clientFailoverTests('Picket');
