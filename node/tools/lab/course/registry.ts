/** The `registry` workload: services renew their entries while clients query every board. */

import { untestedFinding } from '../guarantees/findings.ts';
import type { Figure } from '../report/figure.ts';
import { eventsOf } from '../report/spans.ts';
import type { RunningWorkload, Workload, WorkloadContext, WorkloadResult } from '../workload.ts';
import { queryZxid, waitFor } from './board-waits.ts';
import { ClientLoops } from './loops.ts';
import { REGISTRY_PORT_KEY, RegistryCaller } from './registry-caller.ts';
import {
  checkExpiry,
  checkLiveServices,
  checkRenewals,
  type Lookup,
  type RenewalRound,
  type Service,
} from './registry-guarantees.ts';

const NONE_MISSING = 'no living service is missing from a look-up';
const ENTRY_EXPIRES = 'a silent service goes within its ttl and two ticks';
const NO_WRITES = 'renewals write nothing';

const COUNT_WRITES = 'count what renewals write';
const STOP_SERVICE = 'let the last service fall silent';
const AWAIT_EXPIRY = 'wait until its entry has gone';

const TTL_MS = 6000;
const RENEW_MS = 1000;
const RETRY_MS = 200;
const POLL_MS = 100;
const ROUNDS_MAX = 5;

export const REGISTRY: Workload = {
  name: 'registry',
  guarantees: [NONE_MISSING, ENTRY_EXPIRES, NO_WRITES],
  steps: [COUNT_WRITES, STOP_SERVICE, AWAIT_EXPIRY],
  writesRarely: true,
  portKeys: [REGISTRY_PORT_KEY],
  start: (context) => new RegistryRun(context).start(),
};

interface RunningService extends Service {
  readonly loops: ClientLoops;
  renewals: number;
}

class RegistryRun implements RunningWorkload {
  private readonly context: WorkloadContext;
  private readonly services: RunningService[] = [];
  private readonly lookupLoops: ClientLoops;
  private readonly lookups: Lookup[] = [];
  private readonly rounds: RenewalRound[] = [];
  /** Null if the boards reject the four-letter word `conf`, as real boards do by default. */
  private tickMs: number | null = null;

  constructor(context: WorkloadContext) {
    this.context = context;
    this.lookupLoops = new ClientLoops(context);
  }

  async start(): Promise<this> {
    const { context, services } = this;
    const [first = 1] = context.boardIds;
    const conf = await waitFor(context, `board ${first} to report its tickTime`, async () => {
      const response = await context.sendFourLetterWord(first, 'conf');
      return /^tickTime=|not in the whitelist/m.test(response) && response;
    });
    this.tickMs = Number(/^tickTime=(\d+)$/m.exec(conf)?.[1]) || null;
    for (let number = 1; number <= context.clientCount; number += 1) this.addService(`pi${number}`);
    await waitFor(context, 'the services to register', () =>
      services.every((it) => it.renewals > 1),
    );
    for (const board of context.boards) {
      const caller = new RegistryCaller(context, `lookup ${board.sid}`, [board]);
      this.lookupLoops.repeat(POLL_MS, async () => {
        const requestedMs = context.nowMs();
        const names = await caller.lookUp();
        if (names === null) return;
        this.lookups.push({ board: board.sid, requestedMs, answeredMs: context.nowMs(), names });
      });
    }
    return this;
  }

  async step(sentence: string): Promise<void> {
    const { context } = this;
    const last = this.services.at(-1);
    if (last === undefined) return;
    if (sentence === COUNT_WRITES) return await this.countWrites();
    if (sentence === STOP_SERVICE) {
      await last.loops.stop();
      last.lastRenewalMs = Math.min(last.lastRenewalMs, context.nowMs());
      context.recorder.recordConnection(last.name, 'closed');
      return context.note(`The service ${last.name} stops renewing its entry`);
    }
    const isExpired = (): boolean => this.lookups.at(-1)?.names.includes(last.name) === false;
    if (await context.until(context.waitTimeoutMs, isExpired))
      context.note(`The entry of ${last.name} has expired`);
  }

  async finish(): Promise<WorkloadResult> {
    const { context, services, lookups } = this;
    await this.lookupLoops.stop();
    await Promise.all(services.map(({ loops }) => loops.stop()));
    await new RegistryCaller(context, 'cleanup', context.boards).remove(
      services.map((it) => it.name),
    );
    const last = services.at(-1);
    const electionsMs = eventsOf(context.events, 'board')
      .filter(({ state }) => state === 'leading')
      .map(({ atMs }) => atMs);
    const findings = {
      [NONE_MISSING]: checkLiveServices(services, lookups),
      [ENTRY_EXPIRES]: last
        ? checkExpiry(last, lookups, this.tickMs, electionsMs)
        : untestedFinding('No service ran.'),
      [NO_WRITES]: checkRenewals(this.rounds),
    };
    return { findings, exhibits: [createChart(lookups)] };
  }

  private addService(name: string): void {
    const { context } = this;
    const caller = new RegistryCaller(context, name, context.boards);
    const lastRenewalMs = Number.POSITIVE_INFINITY;
    const loops = new ClientLoops(context);
    const service = { name, ttlMs: TTL_MS, lastRenewalMs, renewals: 0, loops };
    this.services.push(service);
    let delayMs = 0;
    // Pause first, so that a stopped loop ends with a renewal and `lastRenewalMs` is exact.
    service.loops.repeat(0, async () => {
      await context.sleep(delayMs);
      const grantedMs = await caller.register(TTL_MS);
      delayMs = grantedMs === null ? RETRY_MS : RENEW_MS;
      if (grantedMs === null) return;
      service.ttlMs = grantedMs;
      service.renewals += 1;
    });
  }

  private async countWrites(): Promise<void> {
    const { context, rounds } = this;
    const live = this.services.filter(({ lastRenewalMs }) => lastRenewalMs > context.nowMs());
    const lastZxid = async (): Promise<number> =>
      Math.max(...(await Promise.all(context.boardIds.map((board) => queryZxid(context, board)))));
    while (live.length > 0 && rounds.length < ROUNDS_MAX && rounds.at(-1)?.transactions !== 0) {
      const startZxid = await lastZxid();
      for (const service of live) service.renewals = 0;
      await waitFor(context, 'the services to renew', () => live.every((it) => it.renewals > 1));
      const renewals = live.reduce((sum, service) => sum + service.renewals, 0);
      rounds.push({ renewals, transactions: (await lastZxid()) - startZxid });
    }
  }
}

function createChart(lookups: readonly Lookup[]): Figure {
  const points = lookups.map(({ answeredMs, names }) => [answeredMs, names.length] as const);
  return {
    type: 'curves',
    title: 'Registered services over time',
    caption: 'The count should drop when a service stops renewing, but never when a board fails.',
    curves: [{ name: 'instances of SerVector, as listed by any responding board', points }],
  };
}
