/** The web UI's dependencies. */

import type { Verdict } from '../../../core/boards/finding.ts';
import type { ElectionSource } from '../../../core/elections/election-story.ts';
import type { PeerRuntime } from '../../runtime/peer-runtime.ts';
import type { InProcessClients } from '../../sessions/in-process-clients.ts';
import type { EventLog } from '../events/event-log.ts';
import type { ServerView } from '../view/view-types.ts';
import type { ChangeLog } from './history/change-log.ts';
import type { SampleLog } from './history/sample-log.ts';

export interface WebUiDependencies {
  readonly runtime: PeerRuntime;
  readonly inProcessClients: InProcessClients;
  readonly view: () => ServerView;
  readonly health: {
    verdict(isLoggedIn: boolean): Verdict;
    awaitVerdict(isLoggedIn: boolean): Promise<Verdict>;
    otherElections(): Promise<ReadonlyMap<number, ElectionSource>>;
  };
  readonly events: EventLog;
  readonly changes: ChangeLog;
  readonly samples: SampleLog;
}
