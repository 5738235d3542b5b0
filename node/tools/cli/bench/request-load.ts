/** One connection of the read, write, mixed and create workloads. */
import type { Endpoint } from '../../../client/session/transport.ts';
import type { LoadClient, LoadEvents } from './load-client.ts';
import { LoadSession } from './load-session.ts';
import type { Requests } from './requests.ts';

export class RequestLoad implements LoadClient {
  private readonly session: LoadSession;
  private readonly requests: Requests;

  constructor(server: Endpoint, requests: Requests, events: LoadEvents) {
    this.requests = requests;
    this.session = new LoadSession(server, {
      ready: () => events.ready(),
      replies: (count, dueMs, error) => {
        events.done(count, dueMs, error);
        events.free(count);
      },
      event: () => undefined,
      batchDone: () => events.batchDone(),
      lost: (reason) => events.lost(reason),
    });
  }

  send(count: number, dueMs: number): void {
    this.requests.send(this.session, count, dueMs);
  }

  flush(): void {
    this.session.flush();
  }

  close(): Promise<void> {
    return this.session.close();
  }
}
