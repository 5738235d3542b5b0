/** The web UI's dependencies. */
import type { PeerRuntime } from '../../runtime/peer-runtime.ts';
import type { InProcessClients } from '../../sessions/in-process-clients.ts';
import type { ServerView } from '../view/view-types.ts';
import type { ChangeLog } from './memory/change-log.ts';
import type { EventLog } from './memory/event-log.ts';

export interface WebUiDependencies {
  readonly runtime: PeerRuntime;
  readonly inProcessClients: InProcessClients;
  readonly view: () => ServerView;
  readonly events: EventLog;
  readonly changes: ChangeLog;
}
