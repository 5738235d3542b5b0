/**
 * Dispatches power commands from local users and from other host agents. A command is executed here
 * or forwarded to a host agent that can reach the relay.
 */

import type { Log } from '../../../node/core/log-sink.ts';
import { errorMessage } from '../../../node/core/system-error.ts';
import type { HostContext } from '../part.ts';
import { howToCancel, Job } from './job.ts';
import {
  OFF_MS_MAX,
  OFF_MS_MIN,
  type Order,
  type Outcome,
  outcome,
  type PowerState,
  plainOrder,
  type Say,
} from './orders.ts';
import { HostSilentError, LOOK_MS_MAX } from './other-hosts.ts';
import { shutDown } from './shut-down.ts';
import { contradiction, restartText, switchOff } from './switch-off.ts';
import { type Asker, whyNot } from './who-may.ts';
import { inWords, pause, type Workbench } from './workbench.ts';

/** If the host agent dies during a power cycle, power is restored with this extra delay. */
const CYCLE_RESERVE_MS = 60_000;

export class Desk {
  private readonly context: HostContext;
  private readonly bench: Workbench;
  private readonly log: Log;
  /** Only one board is switched at a time. */
  private running: { readonly job: Job; readonly result: Promise<Outcome> } | null = null;

  constructor(context: HostContext, bench: Workbench) {
    this.context = context;
    this.bench = bench;
    this.log = context.log;
  }

  /** Never rejects. */
  async carryOut(order: Order, asker: Asker, say: Say): Promise<Outcome> {
    const { deed, sid } = order;
    const { ownSid } = this.bench;
    const hasKey = this.context.clusterKey !== undefined;
    const objection = whyNot({ asker, deed, sid, ownSid, hasKey });
    if (objection !== null) return outcome('failed', objection);
    try {
      if (deed === 'status') return await this.status(asker);
      const switching = this.running?.job.order.sid ?? null;
      if (deed === 'busy') return outcome('done', '', { switching });
      const result =
        deed === 'shutDown' ? await shutDown(this.context) : await this.pass(order, asker, say);
      this.log.info(`power ${deed} of board ${sid}: ${result.text}`, { asker, end: result.end });
      return result;
    } catch (error) {
      const why = errorMessage(error);
      this.log.error(`power ${deed} of board ${sid} failed: ${why}`);
      return outcome('failed', `The command failed: ${why}.`);
    }
  }

  /** Executes the command here, or forwards it (one hop only) to an agent that has the relay. */
  private async pass(order: Order, asker: Asker, say: Say): Promise<Outcome> {
    // A board cannot cut its own power once it is down.
    const others = this.bench.others.sids.filter((sid) => sid !== order.sid);
    const busy = asker === 'host' ? undefined : await this.hostToCancel(order, others);
    const own = busy === undefined ? await this.here(order, say) : null;
    if (own !== null && (own.end !== 'notHere' || asker === 'host')) return own;
    const problems = own === null ? [] : [own.text];
    for (const sid of busy === undefined ? others : [busy]) {
      try {
        const result = await this.bench.others.command(sid, order, say);
        if (result.end !== 'notHere') return result;
        problems.push(result.text);
      } catch (error) {
        if (!(error instanceof HostSilentError)) throw error;
        if (error.hasBegun) return outcome('failed', `${error.message} ${doubtText(order)}`);
        problems.push(error.message);
      }
    }
    return outcome('failed', [...new Set(problems)].join(' '));
  }

  /** Several host agents may reach one relay, but only the one running a command can cancel it. */
  private async hostToCancel(order: Order, sids: readonly number[]): Promise<number | undefined> {
    if (this.running !== null || !(order.deed === 'on' || order.isNow)) return undefined;
    const boards = await Promise.all(sids.map((sid) => this.bench.others.switchingAt(sid)));
    return sids[boards.indexOf(order.sid)];
  }

  private async here(order: Order, say: Say): Promise<Outcome> {
    const earlier = this.running;
    if (earlier !== null && !earlier.job.yieldsTo(order)) {
      const { sid, deed } = earlier.job.order;
      const cancel = deed === 'on' ? '' : ` ${howToCancel(sid)}`;
      const text = `Board ${sid} is being switched. Try again after that.${cancel}`;
      return outcome('failed', text, { isBusy: true });
    }
    const job = new Job(order, this.bench, say);
    const run = async (): Promise<Outcome> => {
      const end = earlier === null ? null : await this.takeOver(earlier.job, earlier.result, job);
      if (end !== null) return end;
      const obstacle = await this.obstacleHere(order);
      return obstacle === null ? await this.switch(job) : outcome('notHere', obstacle);
    };
    const running = { job, result: run() };
    this.running = running;
    try {
      return await running.result;
    } finally {
      if (this.running === running) this.running = null;
    }
  }

  /** Cancels the earlier command and waits for it. Returns null if `job` still has work to do. */
  private async takeOver(
    earlier: Job,
    result: Promise<Outcome>,
    job: Job,
  ): Promise<Outcome | null> {
    const { sid, deed } = job.order;
    job.say(`Canceling \`picket power ${earlier.order.deed} ${sid}\`.`);
    earlier.cancel();
    const ended = await job.during('waiting for it to finish.', () => result.catch(() => null));
    if (deed !== 'on') return null;
    // The board has power and its server will not restart, so there is nothing to wait for.
    if (earlier.isLeftRunning && ended !== null) return outcome('done', ended.text);
    // After a shorter cut, a halted board might not start.
    const offForMs = this.bench.times.of(sid)?.offForMs ?? OFF_MS_MIN;
    await pause(this.bench.clock, Math.max(0, OFF_MS_MIN - offForMs));
    return null;
  }

  /** Returns why another host agent must execute the command, or null if this one can. */
  private async obstacleHere({ sid, deed, isNow }: Order): Promise<string | null> {
    const { others, ownSid, relays } = this.bench;
    try {
      const { relay } = await relays.reach(sid);
      if (sid !== ownSid || deed === 'on' || (isNow && relay.hasTimer)) return null;
      const what = isNow ? 'restore its own power' : 'cut its own power once it is down';
      const how = others.sids.length > 0 ? '' : ', which requires picket.cluster.keyFile on both';
      return `Board ${sid} cannot ${what}: another board must do it${how}.`;
    } catch (error) {
      return `From board ${ownSid}: ${errorMessage(error)}.`;
    }
  }

  private async switch(job: Job): Promise<Outcome> {
    const { order } = job;
    const { sid, deed, forMs } = order;
    if (deed === 'on') return await switchOn(sid, this.bench, job);
    if (deed === 'off') return await switchOff(order, this.bench, job);
    const longerMs = Math.min(forMs + CYCLE_RESERVE_MS, OFF_MS_MAX);
    const { paces, times } = this.bench;
    // A cycle does not last longer just because the other servers have not noticed the outage yet.
    const quick = { ...paces, seenMsMax: Math.min(paces.seenMsMax, forMs) };
    const off = await switchOff(
      { ...order, forMs: longerMs },
      { ...this.bench, paces: quick },
      job,
    );
    if (off.end !== 'done') return off;
    job.say(`Board ${sid} is off for ${inWords(forMs)}.`);
    const leftMs = Math.max(0, forMs - (times.of(sid)?.offForMs ?? 0));
    await job.during(`board ${sid} is off. ${howToCancel(sid)}`, () => job.pause(leftMs));
    if (job.isCancelled) return outcome('failed', `Canceled by another command for board ${sid}.`);
    return await switchOn(sid, this.bench, job);
  }

  private async status(asker: Asker): Promise<Outcome> {
    const { others, relays } = this.bench;
    const asked = asker === 'host' ? [] : others.sids;
    // Query in parallel: an unresponsive device delays every host agent.
    const told = await Promise.all([
      ...relays.sids.map(async (sid) => [await this.stateOf(sid)]),
      ...asked.map((sid) => this.statesAt(sid)),
    ]);
    const best = new Map<number, PowerState>();
    for (const state of told.flat()) {
      const known = best.get(state.sid);
      if (known === undefined || worthOf(state) > worthOf(known)) best.set(state.sid, state);
    }
    const boards = [...best.values()].sort((a, b) => a.sid - b.sid);
    return outcome('done', '', { boards });
  }

  private async stateOf(sid: number): Promise<PowerState> {
    const { relays, times } = this.bench;
    const time = times.of(sid);
    const since = { offForMs: time?.offForMs ?? null, returnsInMs: time?.returnsInMs ?? null };
    try {
      const { relay, isOn } = await relays.reach(sid);
      // If the relay cannot report its state, assume the last state that was set.
      const state = isOn ?? (time === null ? null : false);
      const isOff = state === false ? since : { offForMs: null, returnsInMs: null };
      return { sid, relay: relay.name, isOn: state, ...isOff, problem: '' };
    } catch (error) {
      const problem = errorMessage(error);
      return { sid, relay: '', isOn: null, ...since, problem };
    }
  }

  private async statesAt(sid: number): Promise<readonly PowerState[]> {
    try {
      return (await this.bench.others.ask(sid, plainOrder('status'), undefined, LOOK_MS_MAX))
        .boards;
    } catch (error) {
      if (error instanceof HostSilentError) return [];
      throw error;
    }
  }
}

/** Advice for a command whose host agent stopped responding. */
function doubtText({ sid, deed, isNow }: Order): string {
  const see = 'See `picket power status`.';
  if (deed === 'on' || isNow) return see;
  return `${see} Board ${sid} may be halted with its power on; if so, ${restartText(sid)}.`;
}

/** Prefers the report of the agent that switched the relay, then of any that reaches it. */
function worthOf({ problem, returnsInMs }: PowerState): number {
  return (problem === '' ? 2 : 0) + (returnsInMs === null ? 0 : 1);
}

/** Switches a board on and waits until the other servers see it online. */
async function switchOn(sid: number, bench: Workbench, job: Job): Promise<Outcome> {
  const { ensemble, paces, relays, times } = bench;
  const { relay, isOn } = await relays.reach(sid);
  const wrong = contradiction(sid, isOn, await ensemble.lookAt(sid));
  if (wrong !== null) return wrong;
  await relay.on();
  times.forget(sid);
  const patience = inWords(paces.startMsMax);
  job.say(
    `Switched board ${sid} on with ${relay.name}. Its server may take up to ${patience} to start.`,
  );
  return await job.during(`waiting for server ${sid} to start.`, () => started(sid, bench, job));
}

async function started(sid: number, bench: Workbench, job: Job): Promise<Outcome> {
  const { clock, ensemble, paces } = bench;
  const untilMs = clock.nowMs() + paces.startMsMax;
  for (;;) {
    const { answers, isAtWork } = await ensemble.lookAt(sid);
    if (isAtWork === true) return outcome('done', `Board ${sid} is on, and its server is online.`);
    if (clock.nowMs() > untilMs) {
      const what = answers ? 'its server has no leader yet' : 'its server does not respond';
      const after = `after ${inWords(paces.startMsMax)} ${what}`;
      return outcome('failed', `The relay reports that board ${sid} is on, but ${after}.`);
    }
    if (job.isCancelled) {
      return outcome('failed', `Canceled by another command before server ${sid} started.`);
    }
    await job.pause(paces.lookMs);
  }
}
