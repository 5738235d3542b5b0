/** Collects the events and requests of a run, and tracks which clients are waiting. */
import type { EventBody, RunEvent, RunStatus, TimedRequest } from '../record.ts';
import type { RunClock } from './run-clock.ts';

/** Limits memory use, because all requests are kept until the final checks. */
export const REQUESTS_MAX = 400_000;

type ClientState = Extract<EventBody, { type: 'client' }>['state'];

interface Client {
  board: number | null;
  answered: number;
  /** The time of the disconnect, or of the oldest request then in flight. Null if connected. */
  disconnectedMs: number | null;
  /** Requests in flight, oldest first. */
  readonly inFlight: Set<Omit<TimedRequest, 'tookMs' | 'outcome'>>;
}

export class Recorder {
  readonly events: RunEvent[] = [];
  readonly requests: TimedRequest[] = [];
  private readonly clients = new Map<string, Client>();
  private readonly clock: RunClock;
  private readonly onEvent: (event: RunEvent) => void;

  constructor(clock: RunClock, onEvent: (event: RunEvent) => void) {
    this.clock = clock;
    this.onEvent = onEvent;
  }

  /** Drops events after the end of the run, because they are caused by the cleanup. */
  add(body: EventBody, atMs = this.clock.nowMs()): RunEvent {
    const event = { ...body, atMs: roundMs(atMs) };
    if (this.clock.signal.aborted) return event;
    this.events.push(event);
    this.onEvent(event);
    return event;
  }

  nextFaultId(): number {
    return this.events.filter(({ type }) => type === 'fault').length;
  }

  recordConnection(name: string, state: ClientState, board?: number): void {
    const client = this.getClient(name);
    const [oldest] = client.inFlight;
    const isDisconnected = state === 'disconnected' || state === 'expired';
    client.disconnectedMs = isDisconnected
      ? (client.disconnectedMs ?? oldest?.atMs ?? this.clock.nowMs())
      : null;
    client.board = state === 'connected' ? (board ?? null) : null;
    this.add({
      type: 'client',
      client: name,
      state,
      ...(client.board === null ? {} : { board: client.board }),
    });
  }

  /** Records the start of a request. Call the returned function when it completes. */
  startRequest(
    name: string,
    type: TimedRequest['type'],
  ): (outcome: TimedRequest['outcome']) => void {
    const client = this.getClient(name);
    const started = {
      client: name,
      type,
      atMs: roundMs(this.clock.nowMs()),
      ...(client.board === null ? {} : { board: client.board }),
    };
    client.inFlight.add(started);
    return (outcome) => {
      client.inFlight.delete(started);
      if (outcome !== 'unknown') client.answered += 1;
      const tookMs = roundMs(this.clock.nowMs() - started.atMs);
      this.requests.push({ ...started, tookMs, outcome });
    };
  }

  /** The requests still in flight, as if they timed out now. */
  unanswered(): TimedRequest[] {
    const nowMs = this.clock.nowMs();
    const inFlight = [...this.clients.values()].flatMap((client) => [...client.inFlight]);
    return inFlight.map((started) => ({
      ...started,
      tookMs: roundMs(nowMs - started.atMs),
      outcome: 'unknown',
    }));
  }

  status(): RunStatus {
    const atMs = this.clock.nowMs();
    const clients = [...this.clients].map(
      ([name, { board, answered, disconnectedMs, inFlight }]) => {
        const [oldest] = inFlight;
        const waitingMs = atMs - (disconnectedMs ?? oldest?.atMs ?? atMs);
        return { name, board, answered, waitingMs };
      },
    );
    return { atMs, clients };
  }

  private getClient(name: string): Client {
    const client = this.clients.get(name) ?? {
      board: null,
      answered: 0,
      disconnectedMs: null,
      inFlight: new Set(),
    };
    this.clients.set(name, client);
    return client;
  }
}

function roundMs(ms: number): number {
  return Math.floor(ms * 10) / 10;
}
