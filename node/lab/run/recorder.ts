/** Collects the events and requests of a run, and tracks which clients are waiting. */
import type { EventBody, RunEvent, RunMoment, TimedRequest } from '../record.ts';
import type { RunClock } from './run-clock.ts';

type ClientState = Extract<EventBody, { type: 'client' }>['state'];

interface Client {
  board: number | null;
  answered: number;
  /** When the client started waiting: at the disconnect, or at its oldest request in flight. */
  cutOffMs: number | null;
  /** Requests in flight, oldest first. */
  readonly open: Set<Omit<TimedRequest, 'tookMs' | 'outcome'>>;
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
    const event = { ...body, atMs: rounded(atMs) };
    if (this.clock.signal.aborted) return event;
    this.events.push(event);
    this.onEvent(event);
    return event;
  }

  connection(name: string, state: ClientState, board?: number): void {
    const client = this.clientOf(name);
    const [oldest] = client.open;
    const isCutOff = state === 'disconnected' || state === 'expired';
    client.cutOffMs = isCutOff ? (client.cutOffMs ?? oldest?.atMs ?? this.clock.nowMs()) : null;
    client.board = state === 'connected' ? (board ?? null) : null;
    this.add({
      type: 'client',
      client: name,
      state,
      ...(client.board === null ? {} : { board: client.board }),
    });
  }

  /** Records the start of a request. Call the returned function when it completes. */
  request(name: string, type: TimedRequest['type']): (outcome: TimedRequest['outcome']) => void {
    const client = this.clientOf(name);
    const sent = {
      client: name,
      type,
      atMs: rounded(this.clock.nowMs()),
      ...(client.board === null ? {} : { board: client.board }),
    };
    client.open.add(sent);
    return (outcome) => {
      client.open.delete(sent);
      if (outcome !== 'unknown') client.answered += 1;
      this.requests.push({ ...sent, tookMs: rounded(this.clock.nowMs() - sent.atMs), outcome });
    };
  }

  /** The requests still in flight, as if they timed out now. */
  unanswered(): TimedRequest[] {
    const nowMs = this.clock.nowMs();
    const open = [...this.clients.values()].flatMap((client) => [...client.open]);
    return open.map((sent) => ({
      ...sent,
      tookMs: rounded(nowMs - sent.atMs),
      outcome: 'unknown',
    }));
  }

  moment(): RunMoment {
    const atMs = this.clock.nowMs();
    const clients = [...this.clients].map(([name, { board, answered, cutOffMs, open }]) => {
      const [oldest] = open;
      return { name, board, answered, waitingMs: atMs - (cutOffMs ?? oldest?.atMs ?? atMs) };
    });
    return { atMs, clients };
  }

  private clientOf(name: string): Client {
    const client = this.clients.get(name) ?? {
      board: null,
      answered: 0,
      cutOffMs: null,
      open: new Set(),
    };
    this.clients.set(name, client);
    return client;
  }
}

function rounded(ms: number): number {
  return Math.floor(ms * 10) / 10;
}
