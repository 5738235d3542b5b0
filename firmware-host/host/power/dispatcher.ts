/**
 * Dispatches power commands from local users and from other host agents. A command is executed here
 * or forwarded to a host agent that can reach the relay.
 */

import type { Log } from '../../../node/core/log-sink.ts';
import { errorMessage } from '../../../node/core/system-error.ts';
import type { HostContext } from '../component.ts';
import { denialReason, type PowerRequester } from './authorization.ts';
import { cancelHint, PowerJob } from './job.ts';
import { DISCHARGE_MS, OFF_MS_MAX, OFF_MS_MIN } from './off-times.ts';
import {
  outcome,
  type PowerCommand,
  type PowerOutcome,
  type PowerState,
  type ReportProgress,
} from './protocol.ts';
import { AgentUnreachableError } from './remote-agents.ts';
import { shutDown } from './shut-down.ts';
import { formatDuration, pause, type SwitchContext } from './switch-context.ts';
import { checkWiring, restartHint, switchOff } from './switch-off.ts';

/** If this agent dies during a cycle, a fallback timer restores power this long after it is due. */
const CYCLE_MARGIN_MS = 60_000;

export class PowerDispatcher {
  private readonly context: HostContext;
  private readonly power: SwitchContext;
  private readonly log: Log;
  /** Only one board is switched at a time. */
  private running: { readonly job: PowerJob; readonly result: Promise<PowerOutcome> } | null = null;
  /** For each board, how long its last cut must last before `on` may end it. */
  private readonly dischargeTimesMs = new Map<number, number>();

  constructor(context: HostContext, power: SwitchContext) {
    this.context = context;
    this.power = power;
    this.log = context.log;
  }

  /** Never rejects: errors become a `failed` outcome. */
  async execute(
    command: PowerCommand,
    requester: PowerRequester,
    report: ReportProgress,
  ): Promise<PowerOutcome> {
    const { deed: action, sid } = command;
    const { ownSid } = this.power;
    const hasKey = this.context.clusterKey !== undefined;
    const denial = denialReason({ requester, deed: action, sid, ownSid, hasKey });
    if (denial !== null) return outcome('failed', denial);
    try {
      if (action === 'status') return await this.status(requester);
      const switching = this.running?.job.command.sid ?? null;
      if (action === 'busy') return outcome('done', '', { switching });
      const result =
        action === 'shutDown'
          ? await shutDown(this.context)
          : await this.route(command, requester, report);
      this.log.info(`power ${action} of board ${sid}: ${result.text}`, {
        asker: requester,
        end: result.end,
      });
      return result;
    } catch (error) {
      const reason = errorMessage(error);
      this.log.error(`power ${action} of board ${sid} failed: ${reason}`);
      return outcome('failed', `The command failed: ${reason}.`);
    }
  }

  /** Executes the command here, or forwards it (one hop only) to an agent that has the relay. */
  private async route(
    command: PowerCommand,
    requester: PowerRequester,
    report: ReportProgress,
  ): Promise<PowerOutcome> {
    // Never forward to the target board: it cannot cut its own power once it is down.
    const otherSids = this.power.agents.sids.filter((sid) => sid !== command.sid);
    const busySid = requester === 'host' ? undefined : await this.findBusyAgent(command, otherSids);
    const localOutcome = busySid === undefined ? await this.executeLocally(command, report) : null;
    if (localOutcome !== null && (localOutcome.end !== 'notHere' || requester === 'host'))
      return localOutcome;
    const problems = localOutcome === null ? [] : [localOutcome.text];
    for (const sid of busySid === undefined ? otherSids : [busySid]) {
      try {
        const result = await this.power.agents.execute(sid, command, report);
        if (result.end !== 'notHere') return result;
        problems.push(result.text);
      } catch (error) {
        if (!(error instanceof AgentUnreachableError)) throw error;
        if (error.mayHaveStarted)
          return outcome('failed', `${error.message} ${formatUnknownState(command)}`);
        problems.push(error.message);
      }
    }
    return outcome('failed', [...new Set(problems)].join(' '));
  }

  /** Finds the host agent that is already switching the board: only it can cancel that command. */
  private async findBusyAgent(
    command: PowerCommand,
    sids: readonly number[],
  ): Promise<number | undefined> {
    if (this.running !== null || !(command.deed === 'on' || command.isNow)) return undefined;
    const boards = await Promise.all(sids.map((sid) => this.power.agents.querySwitchingBoard(sid)));
    return sids[boards.indexOf(command.sid)];
  }

  private async executeLocally(
    command: PowerCommand,
    report: ReportProgress,
  ): Promise<PowerOutcome> {
    const current = this.running;
    if (current !== null && !current.job.isPreemptedBy(command)) {
      const { sid, deed: action } = current.job.command;
      const cancel = action === 'on' ? '' : ` ${cancelHint(sid)}`;
      const text = `Board ${sid} is being switched. Try again after that.${cancel}`;
      return outcome('failed', text, { isBusy: true });
    }
    const job = new PowerJob(command, this.power, report);
    const run = async (): Promise<PowerOutcome> => {
      const earlyOutcome =
        current === null ? null : await this.preempt(current.job, current.result, job);
      if (earlyOutcome !== null) return earlyOutcome;
      const blocker = await this.checkCanExecuteLocally(command);
      return blocker === null ? await this.switch(job) : outcome('notHere', blocker);
    };
    const running = { job, result: run() };
    this.running = running;
    try {
      return await running.result;
    } finally {
      if (this.running === running) this.running = null;
    }
  }

  /** Cancels and awaits `previous`. Returns an outcome for `job`, or null if `job` must run. */
  private async preempt(
    previous: PowerJob,
    result: Promise<PowerOutcome>,
    job: PowerJob,
  ): Promise<PowerOutcome | null> {
    const { sid, deed: action } = job.command;
    job.report(`Canceling \`picket power ${previous.command.deed} ${sid}\`.`);
    previous.cancel();
    const earlier = await job.withProgress('waiting for it to finish.', () =>
      result.catch(() => null),
    );
    if (action !== 'on') return null;
    // The power was never cut, so the board will not reboot. Do not wait for its server to start.
    if (previous.isLeftRunning && earlier !== null) return outcome('done', earlier.text);
    // Keep the power off for OFF_MS_MIN: after a shorter cut, a shut-down board might not start.
    const offForMs = this.power.scheduler.remainingTime(sid)?.offForMs ?? OFF_MS_MIN;
    await pause(this.power.clock, Math.max(0, OFF_MS_MIN - offForMs));
    return null;
  }

  /** Returns why another host agent must execute the command, or null if this one can. */
  private async checkCanExecuteLocally({
    sid,
    deed: action,
    isNow,
  }: PowerCommand): Promise<string | null> {
    const { agents, ownSid, relays } = this.power;
    try {
      const { relay } = await relays.query(sid);
      if (action !== 'on') relays.checkMayCut(sid);
      if (sid !== ownSid || action === 'on' || (isNow && relay.hasTimer)) return null;
      const operation = isNow ? 'restore its own power' : 'cut its own power once it is down';
      const keyHint =
        agents.sids.length > 0 ? '' : ', which requires picket.cluster.keyFile on both';
      return `Board ${sid} cannot ${operation}: another board must do it${keyHint}.`;
    } catch (error) {
      return `From board ${ownSid}: ${errorMessage(error)}.`;
    }
  }

  private async switch(job: PowerJob): Promise<PowerOutcome> {
    const { command } = job;
    const { sid, deed: action } = command;
    if (action === 'on') {
      return (await this.awaitDischarge(job)) ?? (await switchOn(sid, this.power, job));
    }
    const { isMains } = await this.power.relays.open(sid);
    // Also with --now, which is how a board that has halted is restarted.
    const forMs = isMains && command.isDefaultTime ? DISCHARGE_MS : command.forMs;
    this.dischargeTimesMs.set(sid, isMains && !command.isNow ? Math.min(forMs, DISCHARGE_MS) : 0);
    if (action === 'off') return await switchOff(command, this.power, job);
    const fallbackOffMs = Math.min(forMs + CYCLE_MARGIN_MS, OFF_MS_MAX);
    const { timeouts, scheduler } = this.power;
    // Limit the wait for the other servers to notice the outage, so it cannot prolong the cycle.
    const cycleTimeouts: SwitchContext['timeouts'] = {
      ...timeouts,
      detectionMsMax: Math.min(timeouts.detectionMsMax, forMs),
    };
    const off = await switchOff(
      { ...command, forMs: fallbackOffMs },
      { ...this.power, timeouts: cycleTimeouts },
      job,
    );
    if (off.end !== 'done') return off;
    job.report(`Board ${sid} is off for ${formatDuration(forMs)}.`);
    const remainingMs = Math.max(0, forMs - (scheduler.remainingTime(sid)?.offForMs ?? 0));
    await job.withProgress(`board ${sid} is off. ${cancelHint(sid)}`, () => job.sleep(remainingMs));
    if (job.isCanceled) return outcome('failed', `Canceled by another command for board ${sid}.`);
    return await switchOn(sid, this.power, job);
  }

  /** A board that was shut down starts only if its supply has discharged. Null to continue. */
  private async awaitDischarge(job: PowerJob): Promise<PowerOutcome | null> {
    const { sid } = job.command;
    const offForMs = this.power.scheduler.remainingTime(sid)?.offForMs ?? Infinity;
    const remainingMs = (this.dischargeTimesMs.get(sid) ?? 0) - offForMs;
    if (remainingMs <= 0) return null;
    job.report(
      `Waiting ${formatDuration(remainingMs)} for the supply of board ${sid} to discharge.`,
    );
    await job.sleep(remainingMs);
    return job.isCanceled
      ? outcome('failed', `Canceled by another command for board ${sid}.`)
      : null;
  }

  private async status(requester: PowerRequester): Promise<PowerOutcome> {
    const { agents, relays } = this.power;
    const targets = requester === 'host' ? [] : agents.sids;
    // Query in parallel, or the timeouts would add up: one hung relay delays every host agent.
    const reports = await Promise.all([
      ...relays.sids.map(async (sid) => [await this.readState(sid)]),
      ...targets.map(async (sid) => (await agents.query(sid, 'status'))?.boards ?? []),
    ]);
    const statesBySid = new Map<number, PowerState>();
    for (const state of reports.flat()) {
      const known = statesBySid.get(state.sid);
      if (known === undefined || rankOf(state) > rankOf(known)) statesBySid.set(state.sid, state);
    }
    const boards = [...statesBySid.values()].sort((a, b) => a.sid - b.sid);
    return outcome('done', '', { boards });
  }

  private async readState(sid: number): Promise<PowerState> {
    const { relays, scheduler } = this.power;
    const time = scheduler.remainingTime(sid);
    const offTimes = { offForMs: time?.offForMs ?? null, returnsInMs: time?.returnsInMs ?? null };
    try {
      const { relay, isOn } = await relays.query(sid);
      // If the relay cannot report its state, assume the last state that was set.
      const state = isOn ?? (time === null ? null : false);
      const times = state === false ? offTimes : { offForMs: null, returnsInMs: null };
      return { sid, relay: relay.name, isOn: state, ...times, problem: '' };
    } catch (error) {
      const problem = errorMessage(error);
      return { sid, relay: '', isOn: null, ...offTimes, problem };
    }
  }
}

/** Advice for a command whose host agent stopped responding. */
function formatUnknownState({ sid, deed: action, isNow }: PowerCommand): string {
  const statusHint = 'See `picket power status`.';
  if (action === 'on' || isNow) return statusHint;
  const warning = `Board ${sid} may have shut down with its power still on`;
  return `${statusHint} ${warning}; if so, ${restartHint(sid)}.`;
}

/** Prefers a report without an error and, on a tie, that of the agent that cut the power. */
function rankOf({ problem, returnsInMs }: PowerState): number {
  return (problem === '' ? 2 : 0) + (returnsInMs === null ? 0 : 1);
}

/** Switches a board on and waits until the other servers see it online. */
async function switchOn(sid: number, power: SwitchContext, job: PowerJob): Promise<PowerOutcome> {
  const { ensemble, timeouts, relays, scheduler } = power;
  const { relay, isOn } = await relays.query(sid);
  const wiringError = checkWiring(sid, isOn, await ensemble.probe(sid));
  if (wiringError !== null) return wiringError;
  await relay.on();
  scheduler.remove(sid);
  const timeout = formatDuration(timeouts.startMsMax);
  job.report(
    `Switched board ${sid} on with ${relay.name}. Its server may take up to ${timeout} to start.`,
  );
  return await job.withProgress(`waiting for server ${sid} to start.`, () =>
    awaitStart(sid, power, job),
  );
}

async function awaitStart(sid: number, power: SwitchContext, job: PowerJob): Promise<PowerOutcome> {
  const { clock, ensemble, timeouts } = power;
  const deadlineMs = clock.nowMs() + timeouts.startMsMax;
  for (;;) {
    const { isResponding, isOnline, isUnlisted } = await ensemble.probe(sid);
    if (isUnlisted) return outcome('done', `Board ${sid} is on. Its server is not a member.`);
    if (isOnline === true) return outcome('done', `Board ${sid} is on, and its server is online.`);
    if (clock.nowMs() > deadlineMs) {
      const symptom = isResponding ? 'its server has no leader yet' : 'its server does not respond';
      const timeoutText = `after ${formatDuration(timeouts.startMsMax)} ${symptom}`;
      const text = `The relay reports that board ${sid} is on, but ${timeoutText}.`;
      const hint = ` If it has stayed halted, run \`picket power cycle ${sid} --now --for 5m\`.`;
      return outcome('failed', isResponding ? text : text + hint);
    }
    if (job.isCanceled) {
      return outcome('failed', `Canceled by another command before server ${sid} started.`);
    }
    await job.sleep(timeouts.pollMs);
  }
}
