/** The web UI's dependencies. */
import type { PeerRuntime } from '../../runtime/peer-runtime.ts';
import type { InnerClients } from '../../sessions/inner-clients.ts';
import type { ServerView } from '../view/view-types.ts';
import type { ChangeMemory } from './memory/change-memory.ts';
import type { EventMemory } from './memory/event-memory.ts';

export interface PageParts {
  readonly runtime: PeerRuntime;
  readonly inner: InnerClients;
  readonly view: () => ServerView;
  readonly events: EventMemory;
  readonly changes: ChangeMemory;
}
