/**
 * Gives the web UI the verdict of `picket status`, from the same queries, and the servers' election
 * records. The others are queried only while somebody looks, so that an idle board pays nothing.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { createDial } from '../../client/session/dial.ts';
import type { Endpoint } from '../../client/session/transport.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import type { Verdict } from '../../core/boards/finding.ts';
import type { ElectionSource } from '../../core/elections/election-story.ts';
import type { ServerView } from '../admin/view/view-types.ts';
import { type BrdsResponse, brdsResponse } from '../admin/words/boards.ts';
import { assess, queryMembers, type Responses } from '../ensemble/ensemble-status.ts';
import { judge } from '../ensemble/health/verdict.ts';
import { queryElections } from '../ensemble/query-elections.ts';
import { endpointOf } from '../ensemble/reported-members.ts';

const INTERVAL_MS = 5000;
const AGE_MS_MAX = 3 * INTERVAL_MS;
/** A dead board must not hold up a request for long. */
const WAIT_MS = 1200;

export class HealthMonitor {
  private readonly config: PeerConfig;
  private readonly view: () => ServerView;
  private last: { atMs: number; own: BrdsResponse; responses: Responses } | undefined;
  private pending: Promise<void> | undefined;
  private pendingElections: Promise<ReadonlyMap<number, ElectionSource>> | undefined;
  private endpoint: Endpoint | undefined;

  constructor(config: PeerConfig, view: () => ServerView) {
    this.config = config;
    this.view = view;
  }

  /** From this server's current view, and the recent responses that it does not contradict. */
  verdict(isLoggedIn: boolean): Verdict {
    const own = brdsResponse(this.view());
    const { last } = this;
    const ageMs = performance.now() - (last?.atMs ?? -Infinity);
    const valid = [...(last && ageMs < AGE_MS_MAX ? last.responses : [])].filter(
      ([sid]) => digestOf(sid, own) === digestOf(sid, last?.own),
    );
    if (ageMs >= INTERVAL_MS || valid.length !== last?.responses.size) {
      this.pending ??= this.query(own).finally(() => {
        this.pending = undefined;
      });
    }
    return judge(assess(own, new Map(valid), Date.now()), isLoggedIn);
  }

  /** For a caller that asks only once. */
  async awaitVerdict(isLoggedIn: boolean): Promise<Verdict> {
    const verdict = this.verdict(isLoggedIn);
    if (this.pending === undefined) return verdict;
    await Promise.race([this.pending, delay(WAIT_MS, null, { ref: false })]);
    return this.verdict(isLoggedIn);
  }

  /** The records of the other servers. Concurrent callers share the queries. */
  otherElections(): Promise<ReadonlyMap<number, ElectionSource>> {
    this.pendingElections ??= this.queryElections().finally(() => {
      this.pendingElections = undefined;
    });
    return this.pendingElections;
  }

  private async queryElections(): Promise<ReadonlyMap<number, ElectionSource>> {
    const own = brdsResponse(this.view());
    const endpoint = await this.loadEndpoint();
    const others = own.boards.filter(({ sid }) => sid !== own.askedSid);
    const queries = others.map(async (board) => {
      const source = endpoint && queryElections(board.sid, endpointOf(board, own, endpoint));
      return [board.sid, (await source) ?? 'noResponse'] as const;
    });
    return new Map(await Promise.all(queries));
  }

  private async query(own: BrdsResponse): Promise<void> {
    const endpoint = await this.loadEndpoint();
    const responses = endpoint ? await queryMembers(own, endpoint, 'all') : new Map();
    this.last = { atMs: performance.now(), own, responses };
  }

  private async loadEndpoint(): Promise<Endpoint | undefined> {
    // After an upgrade without a restart, the code for TLS may be gone.
    this.endpoint ??= await ownEndpoint(this.config).catch(() => undefined);
    return this.endpoint;
  }
}

function digestOf(sid: number, view: BrdsResponse | undefined): string {
  const { role, health, dataProblem, catchUp } = view?.boards.find((it) => it.sid === sid) ?? {};
  return [view?.leaderSid, role, health, dataProblem, catchUp === undefined].join();
}

/** Undefined while the stores are unusable, which the client port reports. */
async function ownEndpoint(config: PeerConfig): Promise<Endpoint | undefined> {
  const host = 'localhost';
  if (config.clientPort !== 0) return { host, port: config.clientPort };
  const { loadClientTls } = await import('../../client/session/tls-stores.ts');
  const storeNames = { keyStore: 'ssl.keyStore.location', trustStore: 'ssl.trustStore.location' };
  const tls = await loadClientTls({ config: config.tls.client, storeNames, isFromZooCfg: true });
  if (typeof tls === 'string') return undefined;
  return { host, port: config.secureClientPort, dial: createDial({ tls }), isSecure: true };
}
