/** All seeded bugs. */

import { ACCESS_BUGS } from './access-bugs.ts';
import { AMNESIA_BUGS } from './amnesia-bugs.ts';
import { APPLICATION_BUGS } from './application-bugs.ts';
import { BRIDGE_BUGS } from './bridge-bugs.ts';
import { BROADCAST_BUGS } from './broadcast-bugs.ts';
import type { Bug } from './bug.ts';
import { CATCH_UP_BUGS } from './catch-up-bugs.ts';
import { DISK_BUGS } from './disk-bugs.ts';
import { DIVERGENCE_BUGS } from './divergence-bugs.ts';
import { DYING_GASP_BUGS } from './dying-gasp-bugs.ts';
import { ELECTION_BUGS } from './election-bugs.ts';
import { HOST_AGENT_BUGS } from './host-agent-bugs.ts';
import { IDENTITY_BUGS } from './identity-bugs.ts';
import { LINK_BUGS } from './link-bugs.ts';
import { MEMBERS_BUGS } from './members-bugs.ts';
import { RECONFIG_BUGS } from './reconfig-bugs.ts';
import { RECONNECT_BUGS } from './reconnect-bugs.ts';
import { RENEWAL_BUGS } from './renewal-bugs.ts';
import { REPAIR_BUGS } from './repair-bugs.ts';
import { REPLAY_BUGS } from './replay-bugs.ts';
import { REQUEST_BUGS } from './request-bugs.ts';
import { SCRUB_BUGS } from './scrub-bugs.ts';
import { SIGNAL_BUGS } from './signal-bugs.ts';
import { SLOW_BUGS } from './slow-bugs.ts';
import { STOCK_CLIENT_BUGS } from './stock-client-bugs.ts';
import { SYNC_REQUEST_BUGS } from './sync-request-bugs.ts';
import { SYNCHRONIZATION_BUGS } from './synchronization-bugs.ts';
import { TRANSFER_BUGS } from './transfer-bugs.ts';
import { TRANSIENT_BUGS } from './transient-bugs.ts';
import { VOTER_BUGS } from './voter-bugs.ts';

export const BUGS: readonly Bug[] = [
  ...ELECTION_BUGS,
  ...SYNCHRONIZATION_BUGS,
  ...BROADCAST_BUGS,
  ...DISK_BUGS,
  ...TRANSFER_BUGS,
  ...DYING_GASP_BUGS,
  ...HOST_AGENT_BUGS,
  ...SIGNAL_BUGS,
  ...REQUEST_BUGS,
  ...SYNC_REQUEST_BUGS,
  ...RENEWAL_BUGS,
  ...REPLAY_BUGS,
  ...DIVERGENCE_BUGS,
  ...AMNESIA_BUGS,
  ...LINK_BUGS,
  ...SLOW_BUGS,
  ...MEMBERS_BUGS,
  ...RECONFIG_BUGS,
  ...REPAIR_BUGS,
  ...SCRUB_BUGS,
  ...VOTER_BUGS,
  ...IDENTITY_BUGS,
  ...TRANSIENT_BUGS,
  ...ACCESS_BUGS,
  ...RECONNECT_BUGS,
  ...APPLICATION_BUGS,
  ...STOCK_CLIENT_BUGS,
  ...BRIDGE_BUGS,
  ...CATCH_UP_BUGS,
];
