/**
 * Dispatches power commands from local users and from other host agents. A command is executed here
 * or forwarded to a host agent that can reach the relay.
 */

import type { Log } from '../../../node/core/log-sink.ts';
import { errorMessage } from '../../../node/core/system-error.ts';
import type { HostContext } from '../component.ts';
import { denialReason, type PowerRequester } from './authorization.ts';
import { howToCancel, PowerJob } from './job.ts';
import {
  OFF_MS_MAX,
  OFF_MS_MIN,
  outcome,
  type PowerCommand,
  type PowerOutcome,
  type PowerState,
  type ReportProgress,
} from './protocol.ts';
import { AgentUnreachableError } from './remote-agents.ts';
import { shutDown } from './shut-down.ts';
import { inWords, pause, type SwitchContext } from './switch-context.ts';
import { restartText, switchOff, wiringFault } from './switch-off.ts';

/** If the host agent dies during a power cycle, power is restored with this extra delay. */
const CYCLE_RESERVE_MS = 60_000;

export class PowerDispatcher {
  private readonly context: HostContext;
  private readonly power: SwitchContext;
  private readonly log: Log;
  /** Only one board is switched at a time. */
  private running: { readonly job: PowerJob; readonly result: Promise<PowerOutcome> } | null = null;

  constructor(context: HostContext, power: SwitchContext) {
    this.context = context;
    this.power = power;
    this.log = context.log;
  }

  /** Never rejects: errors become a `failed` outcome. */
  async execute(
    order: PowerCommand,
    asker: PowerRequester,
    report: ReportProgress,
  ): Promise<PowerOutcome> {
    const { deed, sid } = order;
    const { ownSid } = this.power;
    const hasKey = this.context.clusterKey !== undefined;
    const denial = denialReason({ asker, deed, sid, ownSid, hasKey });
    if (denial !== null) return outcome('failed', denial);
    try {
      if (deed === 'status') return await this.status(asker);
      const switching = this.running?.job.order.sid ?? null;
      if (deed === 'busy') return outcome('done', '', { switching });
      const result =
        deed === 'shutDown' ? await shutDown(this.context) : await this.route(order, asker, report);
      this.log.info(`power ${deed} of board ${sid}: ${result.text}`, { asker, end: result.end });
      return result;
    } catch (error) {
      const why = errorMessage(error);
      this.log.error(`power ${deed} of board ${sid} failed: ${why}`);
      return outcome('failed', `The command failed: ${why}.`);
    }
  }

  /** Executes the command here, or forwards it (one hop only) to an agent that has the relay. */
  private async route(
    order: PowerCommand,
    asker: PowerRequester,
    report: ReportProgress,
  ): Promise<PowerOutcome> {
    // A board cannot cut its own power once it is down.
    const others = this.power.others.sids.filter((sid) => sid !== order.sid);
    const busy = asker === 'host' ? undefined : await this.hostToCancel(order, others);
    const own = busy === undefined ? await this.executeLocally(order, report) : null;
    if (own !== null && (own.end !== 'notHere' || asker === 'host')) return own;
    const problems = own === null ? [] : [own.text];
    for (const sid of busy === undefined ? others : [busy]) {
      try {
        const result = await this.power.others.command(sid, order, report);
        if (result.end !== 'notHere') return result;
        problems.push(result.text);
      } catch (error) {
        if (!(error instanceof AgentUnreachableError)) throw error;
        if (error.hasStarted)
          return outcome('failed', `${error.message} ${unknownStateText(order)}`);
        problems.push(error.message);
      }
    }
    return outcome('failed', [...new Set(problems)].join(' '));
  }

  /** Several host agents may reach one relay, but only the one running a command can cancel it. */
  private async hostToCancel(
    order: PowerCommand,
    sids: readonly number[],
  ): Promise<number | undefined> {
    if (this.running !== null || !(order.deed === 'on' || order.isNow)) return undefined;
    const boards = await Promise.all(sids.map((sid) => this.power.others.switchingAt(sid)));
    return sids[boards.indexOf(order.sid)];
  }

  private async executeLocally(order: PowerCommand, report: ReportProgress): Promise<PowerOutcome> {
    const earlier = this.running;
    if (earlier !== null && !earlier.job.yieldsTo(order)) {
      const { sid, deed } = earlier.job.order;
      const cancel = deed === 'on' ? '' : ` ${howToCancel(sid)}`;
      const text = `Board ${sid} is being switched. Try again after that.${cancel}`;
      return outcome('failed', text, { isBusy: true });
    }
    const job = new PowerJob(order, this.power, report);
    const run = async (): Promise<PowerOutcome> => {
      const end = earlier === null ? null : await this.takeOver(earlier.job, earlier.result, job);
      if (end !== null) return end;
      const obstacle = await this.localObstacle(order);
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
    earlier: PowerJob,
    result: Promise<PowerOutcome>,
    job: PowerJob,
  ): Promise<PowerOutcome | null> {
    const { sid, deed } = job.order;
    job.report(`Canceling \`picket power ${earlier.order.deed} ${sid}\`.`);
    earlier.cancel();
    const ended = await job.during('waiting for it to finish.', () => result.catch(() => null));
    if (deed !== 'on') return null;
    // The board has power and its server will not restart, so there is nothing to wait for.
    if (earlier.isLeftRunning && ended !== null) return outcome('done', ended.text);
    // After a shorter cut, a halted board might not start.
    const offForMs = this.power.times.of(sid)?.offForMs ?? OFF_MS_MIN;
    await pause(this.power.clock, Math.max(0, OFF_MS_MIN - offForMs));
    return null;
  }

  /** Returns why another host agent must execute the command, or null if this one can. */
  private async localObstacle({ sid, deed, isNow }: PowerCommand): Promise<string | null> {
    const { others, ownSid, relays } = this.power;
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

  private async switch(job: PowerJob): Promise<PowerOutcome> {
    const { order } = job;
    const { sid, deed, forMs } = order;
    if (deed === 'on') return await switchOn(sid, this.power, job);
    if (deed === 'off') return await switchOff(order, this.power, job);
    const longerMs = Math.min(forMs + CYCLE_RESERVE_MS, OFF_MS_MAX);
    const { timeouts: paces, times } = this.power;
    // A cycle does not last longer just because the other servers have not noticed the outage yet.
    const quick: SwitchContext['timeouts'] = {
      ...paces,
      seenMsMax: Math.min(paces.seenMsMax, forMs),
    };
    const off = await switchOff(
      { ...order, forMs: longerMs },
      { ...this.power, timeouts: quick },
      job,
    );
    if (off.end !== 'done') return off;
    job.report(`Board ${sid} is off for ${inWords(forMs)}.`);
    const leftMs = Math.max(0, forMs - (times.of(sid)?.offForMs ?? 0));
    await job.during(`board ${sid} is off. ${howToCancel(sid)}`, () => job.pause(leftMs));
    if (job.isCanceled) return outcome('failed', `Canceled by another command for board ${sid}.`);
    return await switchOn(sid, this.power, job);
  }

  private async status(asker: PowerRequester): Promise<PowerOutcome> {
    const { others, relays } = this.power;
    const targets = asker === 'host' ? [] : others.sids;
    // Query in parallel: an unresponsive device delays every host agent.
    const reports = await Promise.all([
      ...relays.sids.map(async (sid) => [await this.stateOf(sid)]),
      ...targets.map(async (sid) => (await others.query(sid, 'status'))?.boards ?? []),
    ]);
    const best = new Map<number, PowerState>();
    for (const state of reports.flat()) {
      const known = best.get(state.sid);
      if (known === undefined || rankOf(state) > rankOf(known)) best.set(state.sid, state);
    }
    const boards = [...best.values()].sort((a, b) => a.sid - b.sid);
    return outcome('done', '', { boards });
  }

  private async stateOf(sid: number): Promise<PowerState> {
    const { relays, times } = this.power;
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
}

/** Advice for a command whose host agent stopped responding. */
function unknownStateText({ sid, deed, isNow }: PowerCommand): string {
  const see = 'See `picket power status`.';
  if (deed === 'on' || isNow) return see;
  return `${see} Board ${sid} may be halted with its power on; if so, ${restartText(sid)}.`;
}

/** Prefers the report of the agent that switched the relay, then of any that reaches it. */
function rankOf({ problem, returnsInMs }: PowerState): number {
  return (problem === '' ? 2 : 0) + (returnsInMs === null ? 0 : 1);
}

/** Switches a board on and waits until the other servers see it online. */
async function switchOn(sid: number, power: SwitchContext, job: PowerJob): Promise<PowerOutcome> {
  const { ensemble, timeouts: paces, relays, times } = power;
  const { relay, isOn } = await relays.reach(sid);
  const wrong = wiringFault(sid, isOn, await ensemble.probe(sid));
  if (wrong !== null) return wrong;
  await relay.on();
  times.forget(sid);
  const timeout = inWords(paces.startMsMax);
  job.report(
    `Switched board ${sid} on with ${relay.name}. Its server may take up to ${timeout} to start.`,
  );
  return await job.during(`waiting for server ${sid} to start.`, () =>
    awaitServerStart(sid, power, job),
  );
}

async function awaitServerStart(
  sid: number,
  power: SwitchContext,
  job: PowerJob,
): Promise<PowerOutcome> {
  const { clock, ensemble, timeouts: paces } = power;
  const untilMs = clock.nowMs() + paces.startMsMax;
  for (;;) {
    const { answers, isOnline: isAtWork } = await ensemble.probe(sid);
    if (isAtWork === true) return outcome('done', `Board ${sid} is on, and its server is online.`);
    if (clock.nowMs() > untilMs) {
      const what = answers ? 'its server has no leader yet' : 'its server does not respond';
      const after = `after ${inWords(paces.startMsMax)} ${what}`;
      return outcome('failed', `The relay reports that board ${sid} is on, but ${after}.`);
    }
    if (job.isCanceled) {
      return outcome('failed', `Canceled by another command before server ${sid} started.`);
    }
    await job.pause(paces.pollMs);
  }
}
