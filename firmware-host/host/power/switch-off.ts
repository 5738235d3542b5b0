/** Executes an `off` command, from the safety checks to verifying its effect. */
import { errorMessage } from '../../../node/core/system-error.ts';
import type { Relay } from '../../relays/relay.ts';
import { howToCancel, type PowerJob } from './job.ts';
import { outcome, type PowerCommand, type PowerOutcome, plainCommand } from './protocol.ts';
import { AgentUnreachableError } from './remote-agents.ts';
import type { BoardProbeResult } from './switch-context.ts';
import { inWords, pause, type SwitchContext } from './switch-context.ts';

const NOT_CUT = 'Its power was not cut; --now cuts it without a shutdown.';
/** Upper bound for the duration of one more polling round. */
const NEXT_POLL_MS = 2500;
/** The number of poll intervals between attempts to cut the power (two seconds by default). */
const RETRY_POLLS = 4;

/** Each step except the last returns an outcome to stop, or null to continue. */
export async function switchOff(
  order: PowerCommand,
  context: SwitchContext,
  job: PowerJob,
): Promise<PowerOutcome> {
  const { relay, isOn } = await context.relays.reach(order.sid);
  const before = await context.ensemble.probe(order.sid);
  const wrong = wiringFault(order.sid, isOn, before);
  if (wrong !== null) return wrong;
  const off = new SwitchOffSteps(order, context, job, relay, before);
  // If the relay cannot report its state, assume the last one set, unless the server responds.
  const wasOff = isOn === null ? context.times.of(order.sid) !== null : !isOn;
  if (wasOff && !before.answers) return (await off.cut()) ?? (await off.verifyEffect());
  return (
    (await off.checkNoOtherSwitch()) ??
    (await off.checkSpare()) ??
    (await off.checkCanRestart()) ??
    off.checkCanceled() ??
    off.storeRestoreTime() ??
    (await off.shutDown()) ??
    (await off.cut()) ??
    (await off.verifyEffect())
  );
}

class SwitchOffSteps {
  private readonly order: PowerCommand;
  private readonly context: SwitchContext;
  private readonly job: PowerJob;
  private readonly relay: Relay;
  private readonly before: BoardProbeResult;
  private readonly incarnationBefore: string | null;
  private isShutDown = false;

  constructor(
    order: PowerCommand,
    context: SwitchContext,
    job: PowerJob,
    relay: Relay,
    before: BoardProbeResult,
  ) {
    this.order = order;
    this.context = context;
    this.job = job;
    this.relay = relay;
    this.before = before;
    this.incarnationBefore = context.incarnationOf(order.sid);
  }

  /** Two boards may each be safe to take down, but not both at once. */
  async checkNoOtherSwitch(): Promise<PowerOutcome | null> {
    // Include the target board's host agent: it may be switching the board that this one runs on.
    const { sids } = this.context.others;
    const busy = await Promise.all(sids.map((sid) => this.context.others.switchingAt(sid)));
    const found = busy.findIndex((each) => each !== null);
    if (found === -1) return null;
    const what = `The host agent of board ${sids[found]} is switching board ${busy[found]}`;
    return outcome('failed', `${what}. Try again when that is done.`, { isBusy: true });
  }

  async checkSpare(): Promise<PowerOutcome | null> {
    const { ensemble, confirmations: refusals } = this.context;
    const { sid, anyway } = this.order;
    const isOverridden = refusals.isOverridden(sid, anyway);
    const { isSpare, text } = await ensemble.checkSpare(sid);
    if (isSpare || isOverridden) {
      this.job.report(isSpare ? text : `The ensemble needs board ${sid}; switching it off anyway.`);
      return null;
    }
    return outcome('needed', text, { number: refusals.issue(sid) });
  }

  /** A halted board restarts only after a power cut, so verify that the cut is possible. */
  async checkCanRestart(): Promise<PowerOutcome | null> {
    const { sid, isNow } = this.order;
    if (isNow) return null;
    const broker = await this.context.brokerOn(sid);
    if (broker !== null) {
      const why = `its relay is switched through the broker ${broker}, which runs on that board`;
      const remedy = `Use url=… or another broker in picket.power.${sid}.`;
      return outcome('failed', `Board ${sid} was not shut down: ${why}. ${remedy} ${NOT_CUT}`);
    }
    try {
      await this.relay.checkOff?.();
      return null;
    } catch (error) {
      return outcome('failed', `Board ${sid} was not shut down: ${errorMessage(error)}.`);
    }
  }

  checkCanceled(): PowerOutcome | null {
    if (!this.job.isCanceled) return null;
    return outcome('failed', `Canceled: board ${this.order.sid} keeps running.`);
  }

  /** Stores the restore time first, so that a full disk cannot leave a board off. */
  storeRestoreTime(): PowerOutcome | null {
    const { timeouts: paces, times } = this.context;
    const { sid, forMs } = this.order;
    try {
      times.record(sid, forMs + paces.downMsMax, this.relay.hasTimer);
      return null;
    } catch (error) {
      const what = 'cannot store the time to switch it on again';
      return outcome('failed', `Board ${sid} stays on: ${what} (${errorMessage(error)}).`);
    }
  }

  /** Shuts down gracefully: leadership is transferred and the file systems are flushed. */
  async shutDown(): Promise<PowerOutcome | null> {
    const { sid, isNow } = this.order;
    if (isNow) return null;
    this.job.report(`Asking board ${sid} to shut down.`);
    const limit = inWords(this.context.timeouts.downMsMax);
    const what = `waiting up to ${limit} for board ${sid} to halt. ${howToCancel(sid)}`;
    const problem = await this.job.during(what, () => this.shutDownProblem());
    if (problem === null) {
      this.isShutDown = true;
      return null;
    }
    this.context.times.forget(sid);
    return outcome('failed', problem);
  }

  /** Retries if the board is halted, because it would otherwise stay down. */
  async cut(): Promise<PowerOutcome | null> {
    const { clock, timeouts: paces, times } = this.context;
    const { sid, forMs } = this.order;
    const untilMs = clock.nowMs() + (this.isShutDown ? paces.cutMsMax : 0);
    for (let isFirst = true; ; isFirst = false) {
      try {
        times.record(sid, forMs, this.relay.hasTimer);
        await this.relay.off(forMs);
        this.job.report(`Cut the power to board ${sid} with ${this.relay.name}.`);
        return null;
      } catch (error) {
        // Keep the restore time: the relay may have switched without confirming it.
        const what = `Could not cut the power to board ${sid}: ${errorMessage(error)}.`;
        if (!this.isShutDown) return outcome('failed', what);
        if (clock.nowMs() >= untilMs) {
          const remedy = `${restartText(sid)}, or unplug it and plug it in again`;
          return outcome('failed', `Board ${sid} is halted. ${what} To start it, ${remedy}.`);
        }
        if (isFirst) this.job.report(`${what} Retrying for ${inWords(paces.cutMsMax)}.`);
      }
      await pause(clock, RETRY_POLLS * paces.pollMs);
    }
  }

  /**
   * Verifies the cut from the ensemble's point of view. A responding server proves that the relay
   * had no effect, but only before power is restored, and only if it is still the same incarnation.
   */
  verifyEffect(): Promise<PowerOutcome> {
    const what = `waiting for the other servers to see that board ${this.order.sid} is off.`;
    return this.job.during(what, () => this.watchEffect());
  }

  private async watchEffect(): Promise<PowerOutcome> {
    const { clock, ensemble, timeouts: paces, times } = this.context;
    const { sid, forMs } = this.order;
    const untilMs = clock.nowMs() + paces.seenMsMax;
    for (;;) {
      const probe = await ensemble.probe(sid);
      const returnsInMs = times.of(sid)?.returnsInMs ?? 0;
      if (returnsInMs === 0) {
        return outcome(
          'done',
          `Board ${sid} was off for ${inWords(forMs)}. Its power is being restored.`,
        );
      }
      if (!probe.answers && probe.isOnline !== true) return this.offOutcome(probe, returnsInMs);
      if (this.hasRestarted()) {
        const text = `Board ${sid} was off and already has power again`;
        return outcome('done', `${text}: its server has restarted.`);
      }
      const leftMs = Math.min(untilMs - clock.nowMs(), returnsInMs);
      if (probe.answers && leftMs < NEXT_POLL_MS) return await this.noEffect(probe);
      // ZooKeeper servers can take up to syncLimit to notice the outage.
      if (leftMs <= 0) return this.offOutcome(probe, returnsInMs);
      await pause(clock, paces.pollMs);
    }
  }

  private offOutcome({ isOnline: isAtWork }: BoardProbeResult, returnsInMs: number): PowerOutcome {
    const who =
      isAtWork === false ? 'The other servers see it as offline' : 'Its server does not respond';
    const text = `Board ${this.order.sid} is off. ${who}.`;
    return outcome('done', `${text} Its power returns in ${inWords(returnsInMs)}.`);
  }

  private hasRestarted(): boolean {
    const run = this.context.incarnationOf(this.order.sid);
    return this.incarnationBefore !== null && run !== null && run !== this.incarnationBefore;
  }

  private async noEffect({ offline: away }: BoardProbeResult): Promise<PowerOutcome> {
    const { times } = this.context;
    const { sid } = this.order;
    const what = `The relay reports that board ${sid} is off, but its server still responds`;
    const wrong = away.filter((each) => !this.before.offline.includes(each));
    if (wrong.length > 0) {
      await this.relay.on();
      times.forget(sid);
      const boards = wrong.join(', ');
      const text = `${what}; board ${boards} went offline instead, and its power was restored.`;
      return outcome('failed', `${text} Correct the picket.power.N lines: they are swapped.`);
    }
    // With inverted wiring, switching the relay on later would cut the power to a running board.
    times.forget(sid);
    return outcome('failed', `${what}. ${invertedWiringText(sid)} The relay was left as it is.`);
  }

  /** Returns null once the board is down, or else a user-facing description of the problem. */
  private async shutDownProblem(): Promise<string | null> {
    const { clock, createLivenessProbe, others, timeouts: paces } = this.context;
    const { sid } = this.order;
    const machine = await createLivenessProbe(sid);
    try {
      const { end, text } = await others.request(
        sid,
        plainCommand('shutDown', sid),
        this.job.report,
      );
      if (end !== 'done') return `${text} ${NOT_CUT}`;
    } catch (error) {
      if (!(error instanceof AgentUnreachableError)) throw error;
      // The host agent exits during the shutdown, possibly before it has responded.
      if (error.isRefused) return `${error.message} Its power was not cut.`;
      if (!error.hasStarted) return `${error.message} ${NOT_CUT}`;
    }
    const untilMs = clock.nowMs() + paces.downMsMax;
    for (let silentSinceMs: number | null = null; ; await pause(clock, paces.pollMs)) {
      const isUp = await machine.isReachable();
      const nowMs = clock.nowMs();
      if (isUp) silentSinceMs = null;
      else silentSinceMs ??= nowMs;
      if (silentSinceMs !== null && nowMs - silentSinceMs >= paces.haltMs) return null;
      // A board that stopped responding is halting, and needs the cut regardless of cancellation.
      if (!isUp) continue;
      const what = `Board ${sid} was asked to shut down and is still running, without its server.`;
      const restart = `To restart it, even if it halts later, ${restartText(sid)}.`;
      if (this.job.isCanceled) {
        this.job.isLeftRunning = true;
        return `Canceled: the power was not cut. ${what} ${restart}`;
      }
      if (nowMs > untilMs) return `${what} ${NOT_CUT} ${restart}`;
    }
  }
}

export function restartText(sid: number): string {
  return `run \`picket power cycle ${sid} --now\``;
}

/** Fails if the relay reports off while the board responds: `on` might then cut its power. */
export function wiringFault(
  sid: number,
  isOn: boolean | null,
  probe: BoardProbeResult,
): PowerOutcome | null {
  if (isOn !== false || !probe.answers) return null;
  const what = `The relay of board ${sid} reports that it is off, but its server responds`;
  return outcome('failed', `${what}. ${invertedWiringText(sid)} Nothing was switched.`);
}

/** The likely cause and the remedy, in one sentence. */
function invertedWiringText(sid: number): string {
  const remedy = `correct contact= in picket.power.${sid}`;
  return `The relay contact is inverted, or it powers something else: ${remedy}.`;
}
