/**
 * The workload of most scenarios. Clients contend for a few znodes with random requests and record
 * the results. They also append to a ledger (sequential znodes under one parent), which reveals
 * lost writes even if no journal is readable.
 */
import { createRequest } from '../../../client/session/create-request.ts';
import { dialTcp } from '../../../client/session/transport.ts';
import { invariant } from '../../../core/invariant.ts';
import { Prng } from '../../../core/prng.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import { CreateMode, type Request } from '../../../core/request/requests.ts';
import { BoardsError } from '../boards/boards.ts';
import { isWrite } from '../checkers/attribution.ts';
import { ClientGuarantee, checkClientGuarantees, LEDGER } from '../guarantees/client-guarantees.ts';
import { LAB_ZNODE } from '../run/lab-tree.ts';
import type { RunningWorkload, Workload, WorkloadContext, WorkloadResult } from '../workload.ts';
import { ClientHistory, type Operation } from './history.ts';
import { RandomRequests, type RandomRequestsOptions } from './random-requests.ts';
import { RecordingClient } from './recording-client.ts';

const SESSION_TIMEOUT_MS = 10_000;
const CONNECT_TIMEOUT_MS = 3000;
/** The time between ledger entries. The clients take turns writing them. */
const LEDGER_INTERVAL_MS = 50;
const PENDING_MAX = 32;

type LoadOptions = Pick<RandomRequestsOptions, 'thinkMaxMs' | 'window'>;

export const MIXED = createWorkload('mixed', { thinkMaxMs: 100, window: 4 });
/** Keeps a write in flight almost all the time. */
export const BUSY = createWorkload('busy', { thinkMaxMs: 20, window: 8 });

function createWorkload(name: string, load: LoadOptions): Workload {
  return {
    name,
    guarantees: Object.values(ClientGuarantee),
    start: (context) => new MixedClients(context, load).start(),
  };
}

class MixedClients implements RunningWorkload {
  private readonly context: WorkloadContext;
  private readonly history = new ClientHistory();
  private readonly requests: RandomRequests;
  private readonly clients: readonly RecordingClient[];
  private isWriting = true;

  constructor(context: WorkloadContext, load: LoadOptions) {
    this.context = context;
    const options = { ...load, dataBytesMax: 16, root: LAB_ZNODE, keepsSessions: true };
    this.requests = new RandomRequests(options);
    this.clients = Array.from({ length: context.clientCount }, (_, index) => this.newClient(index));
    context.signal.addEventListener('abort', () => this.stop());
  }

  async start(): Promise<this> {
    this.context.signal.throwIfAborted();
    for (const client of this.clients) client.start();
    for (const path of [LAB_ZNODE, LEDGER]) {
      if (await this.requestFromAll(createRequest(OpCode.create2, path, '', {}))) continue;
      throw new BoardsError('the clients could not write before the first step');
    }
    for (const client of this.clients) this.requests.startClient(client);
    void this.appendToLedger();
    return this;
  }

  async finish(): Promise<WorkloadResult> {
    const { context, clients, history } = this;
    // Keep writing until all clients have reconnected, so that disconnected clients miss changes.
    const allReconnected = await this.requestFromAll({ type: OpCode.sync, path: LAB_ZNODE });
    this.requests.stop();
    this.isWriting = false;
    for (const client of clients) {
      this.requests.readFinalState(client);
      client.request({ type: OpCode.closeSession });
    }
    if (allReconnected)
      await context.until(context.waitTimeoutMs, () =>
        clients.every(({ pending }) => pending === 0),
      );
    this.stop();
    return { findings: {}, checkFinalState: (state) => checkClientGuarantees(history, state) };
  }

  private stop(): void {
    this.requests.stop();
    this.isWriting = false;
    for (const client of this.clients) client.stop();
  }

  /** Each client retries the request until it gets a response. Null on timeout. */
  private requestFromAll(request: Request): Promise<boolean | null> {
    let operations: (Operation | null)[] = [];
    return this.context.until(this.context.waitTimeoutMs, () => {
      operations = this.clients.map((client, index) => {
        const last = operations[index];
        return last && last.outcome.type !== 'unknown' ? last : client.request(request);
      });
      return operations.every((operation) => operation !== null && 'zxid' in operation.outcome);
    });
  }

  private async appendToLedger(): Promise<void> {
    const flags = CreateMode.persistentSequential;
    for (let entry = 0; this.isWriting; entry += 1) {
      const client = this.clients[entry % this.clients.length];
      if (client !== undefined && client.pending < PENDING_MAX) {
        this.requests.setWatches(client);
        client.request(createRequest(OpCode.create2, `${LEDGER}/n`, `${entry}`, { flags }));
      }
      // Switch servers now: the session could expire if the client waited for its next ping.
      if (client?.isServerUnresponsive) client.forceReconnect();
      await this.context.sleep(LEDGER_INTERVAL_MS);
    }
  }

  private newClient(index: number): RecordingClient {
    const { context } = this;
    const name = `client ${index + 1}`;
    const addresses = new Map(context.boards.map(({ sid, client }) => [`${sid}`, client]));
    return new RecordingClient({
      name,
      address: name,
      prng: new Prng(context.prng.next()),
      history: this.history,
      servers: [...addresses.keys()],
      firstServer: index,
      timeoutMs: SESSION_TIMEOUT_MS,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      restoresWatches: true,
      environment: {
        nowMs: () => context.nowMs(),
        schedule: (delayMs, action) => setTimeout(action, delayMs).unref(),
        connect: (server) => {
          const address = addresses.get(server);
          invariant(address !== undefined, 'clients connect only to lab boards');
          return (address.dial ?? dialTcp)(address);
        },
      },
      onConnection: (state, server) => {
        if (this.isWriting) context.recorder.recordConnection(name, state, Number(server));
        else if (state === 'disconnected') context.recorder.recordConnection(name, 'closed');
      },
      onRequest: (operation) => {
        const end = context.recorder.startRequest(name, isWrite(operation) ? 'write' : 'read');
        return ({ type }) => end(type === 'ok' ? type : type === 'error' ? 'refused' : 'unknown');
      },
    });
  }
}
