/** The `registry` workload: services renew their entries while clients query every board. */

import { notTried } from '../promises/findings.ts';
import type { Exhibit } from '../report/exhibit.ts';
import { eventsOf } from '../report/spans.ts';
import type { RunningWorkload, Stage, Workload, WorkloadResult } from '../workload.ts';
import { waitFor, zxidOf } from './board-waits.ts';
import { Loops } from './loops.ts';
import { REGISTRY_PORT_KEY, RegistryCaller } from './registry-caller.ts';
import {
  judgeLiving,
  judgeRenewals,
  judgeSilent,
  type LookUp,
  type Round,
  type Service,
} from './registry-promises.ts';

const NONE_MISSING = 'no living service is missing from a look-up';
const SILENT_GOES = 'a silent service goes within its ttl and two ticks';
const NO_WRITES = 'renewals write nothing';

const COUNT = 'count what renewals write';
const SILENCE = 'let the last service fall silent';
const AWAIT_EXPIRY = 'wait until its entry has gone';

const TTL_MS = 6000;
const RENEW_MS = 1000;
const RETRY_MS = 200;
const LOOK_MS = 100;
const ROUNDS_MAX = 5;

export const REGISTRY: Workload = {
  name: 'registry',
  promises: [NONE_MISSING, SILENT_GOES, NO_WRITES],
  steps: [COUNT, SILENCE, AWAIT_EXPIRY],
  writesSeldom: true,
  portKeys: [REGISTRY_PORT_KEY],
  start: (stage) => new RegistryRun(stage).start(),
};

interface RunningService extends Service {
  readonly loops: Loops;
  renewals: number;
}

class RegistryRun implements RunningWorkload {
  private readonly stage: Stage;
  private readonly services: RunningService[] = [];
  private readonly looking: Loops;
  private readonly lookUps: LookUp[] = [];
  private readonly rounds: Round[] = [];
  /** Null if the boards reject the four-letter word `conf`, as real boards do by default. */
  private tickMs: number | null = null;

  constructor(stage: Stage) {
    this.stage = stage;
    this.looking = new Loops(stage);
  }

  async start(): Promise<this> {
    const { stage, services } = this;
    const [first = 1] = stage.boardIds;
    const conf = await waitFor(stage, `board ${first} to report its tickTime`, async () => {
      const answer = await stage.askWord(first, 'conf');
      return /^tickTime=|not in the whitelist/m.test(answer) && answer;
    });
    this.tickMs = Number(/^tickTime=(\d+)$/m.exec(conf)?.[1]) || null;
    for (let number = 1; number <= stage.clientCount; number += 1) this.addService(`pi${number}`);
    await waitFor(stage, 'the services to register', () => services.every((it) => it.renewals > 1));
    for (const board of stage.boards) {
      const caller = new RegistryCaller(stage, `lookup ${board.sid}`, [board]);
      this.looking.repeat(LOOK_MS, async () => {
        const askedMs = stage.nowMs();
        const names = await caller.lookUp();
        if (names === null) return;
        this.lookUps.push({ board: board.sid, askedMs, answeredMs: stage.nowMs(), names });
      });
    }
    return this;
  }

  async step(sentence: string): Promise<void> {
    const { stage } = this;
    const last = this.services.at(-1);
    if (last === undefined) return;
    if (sentence === COUNT) return await this.countWrites();
    if (sentence === SILENCE) {
      await last.loops.stop();
      last.silentMs = Math.min(last.silentMs, stage.nowMs());
      stage.recorder.connection(last.name, 'closed');
      return stage.note(`The service ${last.name} stops renewing its entry`);
    }
    const isGone = (): boolean => this.lookUps.at(-1)?.names.includes(last.name) === false;
    if (await stage.until(stage.patienceMs, isGone))
      stage.note(`The entry of ${last.name} has expired`);
  }

  async finish(): Promise<WorkloadResult> {
    const { stage, services, lookUps } = this;
    await this.looking.stop();
    await Promise.all(services.map(({ loops }) => loops.stop()));
    await new RegistryCaller(stage, 'cleanup', stage.boards).remove(services.map((it) => it.name));
    const last = services.at(-1);
    const electionsMs = eventsOf(stage.events, 'board')
      .filter(({ state }) => state === 'leading')
      .map(({ atMs }) => atMs);
    const findings = {
      [NONE_MISSING]: judgeLiving(services, lookUps),
      [SILENT_GOES]: last
        ? judgeSilent(last, lookUps, this.tickMs, electionsMs)
        : notTried('No service ran.'),
      [NO_WRITES]: judgeRenewals(this.rounds),
    };
    return { findings, exhibits: [curveOf(lookUps)] };
  }

  private addService(name: string): void {
    const { stage } = this;
    const caller = new RegistryCaller(stage, name, stage.boards);
    const silentMs = Number.POSITIVE_INFINITY;
    const service = { name, ttlMs: TTL_MS, silentMs, renewals: 0, loops: new Loops(stage) };
    this.services.push(service);
    let pauseMs = 0;
    // Pause first, so that a stopped loop ends with a renewal and `silentMs` is exact.
    service.loops.repeat(0, async () => {
      await stage.pause(pauseMs);
      const grantedMs = await caller.register(TTL_MS);
      pauseMs = grantedMs === null ? RETRY_MS : RENEW_MS;
      if (grantedMs === null) return;
      service.ttlMs = grantedMs;
      service.renewals += 1;
    });
  }

  private async countWrites(): Promise<void> {
    const { stage, rounds } = this;
    const living = this.services.filter(({ silentMs }) => silentMs > stage.nowMs());
    const lastZxid = async (): Promise<number> =>
      Math.max(...(await Promise.all(stage.boardIds.map((board) => zxidOf(stage, board)))));
    while (living.length > 0 && rounds.length < ROUNDS_MAX && rounds.at(-1)?.transactions !== 0) {
      const before = await lastZxid();
      for (const service of living) service.renewals = 0;
      await waitFor(stage, 'the services to renew', () => living.every((it) => it.renewals > 1));
      const renewals = living.reduce((sum, service) => sum + service.renewals, 0);
      rounds.push({ renewals, transactions: (await lastZxid()) - before });
    }
  }
}

function curveOf(lookUps: readonly LookUp[]): Exhibit {
  const points = lookUps.map(({ answeredMs, names }) => [answeredMs, names.length] as const);
  return {
    type: 'curves',
    title: 'Registered services over time',
    caption: 'The count should drop when a service stops renewing, but never when a board fails.',
    curves: [{ name: 'instances of SerVector, as listed by any responding board', points }],
  };
}
