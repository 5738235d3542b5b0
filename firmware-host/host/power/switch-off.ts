/** Executes an `off` command, from the safety checks to verifying its effect. */
import { errorMessage } from '../../../node/core/system-error.ts';
import type { Relay } from '../../relays/relay.ts';
import { cancelHint, type PowerJob } from './job.ts';
import { createCommand, outcome, type PowerCommand, type PowerOutcome } from './protocol.ts';
import { AgentUnreachableError } from './remote-agents.ts';
import type { BoardProbeResult } from './switch-context.ts';
import { formatDuration, pause, type SwitchContext } from './switch-context.ts';

const NOT_CUT_HINT = 'Its power was not cut; --now cuts it without a shutdown.';
/** Upper bound for the duration of one more polling round. */
const NEXT_POLL_MS = 2500;
/** The number of poll intervals between attempts to cut the power (two seconds by default). */
const RETRY_POLLS = 4;

/** Runs the steps in order. A step returns null to continue, or an outcome to end the command. */
export async function switchOff(
  command: PowerCommand,
  context: SwitchContext,
  job: PowerJob,
): Promise<PowerOutcome> {
  const { relay, isOn } = await context.relays.query(command.sid);
  const initialProbe = await context.ensemble.probe(command.sid);
  const wiringError = checkWiring(command.sid, isOn, initialProbe);
  if (wiringError !== null) return wiringError;
  const steps = new SwitchOffSteps(command, context, job, relay, initialProbe);
  // If the relay cannot report its state, assume the last state that was set.
  const wasOff = isOn === null ? context.scheduler.remainingTime(command.sid) !== null : !isOn;
  if (wasOff && !initialProbe.isResponding)
    return (await steps.cut()) ?? (await steps.verifyEffect());
  return (
    (await steps.checkNoOtherSwitch()) ??
    (await steps.checkSpare()) ??
    (await steps.checkCanRestart()) ??
    steps.checkCanceled() ??
    steps.storeRestoreTime() ??
    (await steps.shutDown()) ??
    (await steps.cut()) ??
    (await steps.verifyEffect())
  );
}

class SwitchOffSteps {
  private readonly command: PowerCommand;
  private readonly context: SwitchContext;
  private readonly job: PowerJob;
  private readonly relay: Relay;
  private readonly initialProbe: BoardProbeResult;
  private readonly initialIncarnation: string | null;
  private isShutDown = false;

  constructor(
    command: PowerCommand,
    context: SwitchContext,
    job: PowerJob,
    relay: Relay,
    initialProbe: BoardProbeResult,
  ) {
    this.command = command;
    this.context = context;
    this.job = job;
    this.relay = relay;
    this.initialProbe = initialProbe;
    this.initialIncarnation = context.incarnationOf(command.sid);
  }

  /** Fails if another board is being switched: losing both boards could break the quorum. */
  async checkNoOtherSwitch(): Promise<PowerOutcome | null> {
    // Also ask the target board's host agent: it may be switching this agent's own board.
    const { agents } = this.context;
    const { sids } = agents;
    const boards = await Promise.all(sids.map((sid) => agents.querySwitchingBoard(sid)));
    const index = boards.findIndex((each) => each !== null);
    if (index === -1) return null;
    const message = `The host agent of board ${sids[index]} is switching board ${boards[index]}`;
    return outcome('failed', `${message}. Try again when that is done.`, { isBusy: true });
  }

  async checkSpare(): Promise<PowerOutcome | null> {
    const { ensemble, confirmations } = this.context;
    const { sid, anyway } = this.command;
    const isOverridden = confirmations.redeem(sid, anyway);
    const { isSpare, text } = await ensemble.checkSpare(sid);
    if (isSpare || isOverridden) {
      this.job.report(isSpare ? text : `The ensemble needs board ${sid}; switching it off anyway.`);
      return null;
    }
    return outcome('needed', text, { number: confirmations.issue(sid) });
  }

  /** After a shutdown, only a power cut restarts the board, so verify that the cut is possible. */
  async checkCanRestart(): Promise<PowerOutcome | null> {
    const { sid, isNow } = this.command;
    if (isNow) return null;
    const broker = await this.context.findBrokerOnBoard(sid);
    if (broker !== null) {
      const reason = `its relay is switched through the broker ${broker}, which runs on that board`;
      const remedy = `Use url=… or another broker in picket.power.${sid}.`;
      const text = `Board ${sid} was not shut down: ${reason}. ${remedy} ${NOT_CUT_HINT}`;
      return outcome('failed', text);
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
    return outcome('failed', `Canceled: board ${this.command.sid} keeps running.`);
  }

  /**
   * Persists the time at which to restore power. This precedes the shutdown, so that if the disk is
   * full, the command fails while the board is still running.
   */
  storeRestoreTime(): PowerOutcome | null {
    const { timeouts, scheduler } = this.context;
    const { sid, forMs } = this.command;
    try {
      scheduler.record(sid, forMs + timeouts.shutdownMsMax, this.relay.hasTimer);
      return null;
    } catch (error) {
      const message = 'cannot store the time to switch it on again';
      return outcome('failed', `Board ${sid} stays on: ${message} (${errorMessage(error)}).`);
    }
  }

  /** Shuts down gracefully: leadership is transferred and the file systems are flushed. */
  async shutDown(): Promise<PowerOutcome | null> {
    const { sid, isNow } = this.command;
    if (isNow) return null;
    this.job.report(`Asking board ${sid} to shut down.`);
    const limit = formatDuration(this.context.timeouts.shutdownMsMax);
    const message = `waiting up to ${limit} for board ${sid} to shut down. ${cancelHint(sid)}`;
    const problem = await this.job.withProgress(message, () => this.requestShutdown());
    if (problem === null) {
      this.isShutDown = true;
      return null;
    }
    this.context.scheduler.remove(sid);
    return outcome('failed', problem);
  }

  /** Cuts the power. Retries if the board has shut down, because only a power cut restarts it. */
  async cut(): Promise<PowerOutcome | null> {
    const { clock, timeouts, scheduler } = this.context;
    const { sid, forMs } = this.command;
    const deadlineMs = clock.nowMs() + (this.isShutDown ? timeouts.cutMsMax : 0);
    for (let isFirst = true; ; isFirst = false) {
      try {
        scheduler.record(sid, forMs, this.relay.hasTimer);
        await this.relay.off(forMs);
        this.job.report(`Cut the power to board ${sid} with ${this.relay.name}.`);
        return null;
      } catch (error) {
        // Keep the restore time: the relay may have switched without confirming it.
        const message = `Could not cut the power to board ${sid}: ${errorMessage(error)}.`;
        if (!this.isShutDown) return outcome('failed', message);
        if (clock.nowMs() >= deadlineMs) {
          const remedy = `${restartHint(sid)}, or unplug it and plug it in again`;
          const text = `Board ${sid} has shut down. ${message} To start it, ${remedy}.`;
          return outcome('failed', text);
        }
        if (isFirst)
          this.job.report(`${message} Retrying for ${formatDuration(timeouts.cutMsMax)}.`);
      }
      await pause(clock, RETRY_POLLS * timeouts.pollMs);
    }
  }

  /**
   * Verifies the cut from the ensemble's point of view. A responding server proves that the relay
   * had no effect, but only before power is restored, and only if it is still the same incarnation.
   */
  verifyEffect(): Promise<PowerOutcome> {
    const message = `waiting for the other servers to see that board ${this.command.sid} is off.`;
    return this.job.withProgress(message, () => this.pollForEffect());
  }

  private async pollForEffect(): Promise<PowerOutcome> {
    const { clock, ensemble, timeouts, scheduler } = this.context;
    const { sid, forMs } = this.command;
    const deadlineMs = clock.nowMs() + timeouts.detectionMsMax;
    for (;;) {
      const probe = await ensemble.probe(sid);
      const returnsInMs = scheduler.remainingTime(sid)?.returnsInMs ?? 0;
      if (returnsInMs === 0) {
        const duration = formatDuration(forMs);
        return outcome(
          'done',
          `Board ${sid} was off for ${duration}. Its power is being restored.`,
        );
      }
      if (!probe.isResponding && probe.isOnline !== true)
        return this.offOutcome(probe, returnsInMs);
      if (this.hasRestarted()) {
        const text = `Board ${sid} was off and already has power again`;
        return outcome('done', `${text}: its server has restarted.`);
      }
      const remainingMs = Math.min(deadlineMs - clock.nowMs(), returnsInMs);
      if (probe.isResponding && remainingMs < NEXT_POLL_MS) return await this.handleNoEffect(probe);
      // Succeed even if no server has noticed the outage: ZooKeeper may need syncLimit ticks.
      if (remainingMs <= 0) return this.offOutcome(probe, returnsInMs);
      await pause(clock, timeouts.pollMs);
    }
  }

  private offOutcome({ isOnline }: BoardProbeResult, returnsInMs: number): PowerOutcome {
    const evidence =
      isOnline === false ? 'The other servers see it as offline' : 'Its server does not respond';
    const text = `Board ${this.command.sid} is off. ${evidence}.`;
    return outcome('done', `${text} Its power returns in ${formatDuration(returnsInMs)}.`);
  }

  private hasRestarted(): boolean {
    const last = this.context.incarnationOf(this.command.sid);
    return this.initialIncarnation !== null && last !== null && last !== this.initialIncarnation;
  }

  private async handleNoEffect({ offline }: BoardProbeResult): Promise<PowerOutcome> {
    const { scheduler } = this.context;
    const { sid } = this.command;
    const message = `The relay reports that board ${sid} is off, but its server still responds`;
    const newlyOffline = offline.filter((each) => !this.initialProbe.offline.includes(each));
    if (newlyOffline.length > 0) {
      await this.relay.on();
      scheduler.remove(sid);
      const boards = newlyOffline.join(', ');
      const text = `${message}; board ${boards} went offline instead, and its power was restored.`;
      return outcome('failed', `${text} Correct the picket.power.N lines: they are swapped.`);
    }
    // Cancel the restore: with inverted wiring, switching on would cut a running board's power.
    scheduler.remove(sid);
    return outcome('failed', `${message}. ${invertedWiringText(sid)} The relay was left as it is.`);
  }

  /** Returns null once the board is down, or else a user-facing description of the problem. */
  private async requestShutdown(): Promise<string | null> {
    const { clock, createLivenessProbe, agents, timeouts } = this.context;
    const { sid } = this.command;
    const liveness = await createLivenessProbe(sid);
    try {
      const command = createCommand('shutDown', sid);
      const { end, text } = await agents.request(sid, command, this.job.report);
      if (end !== 'done') return `${text} ${NOT_CUT_HINT}`;
    } catch (error) {
      if (!(error instanceof AgentUnreachableError)) throw error;
      // If the request was sent, keep waiting: the shutdown may kill the agent before it responds.
      if (error.isRefused) return `${error.message} Its power was not cut.`;
      const remedy = `Board ${sid} needs picket-host running, and picket.power.${sid} set there.`;
      if (!error.mayHaveStarted) return `${error.message} ${NOT_CUT_HINT} ${remedy}`;
    }
    const deadlineMs = clock.nowMs() + timeouts.shutdownMsMax;
    for (let unreachableSinceMs: number | null = null; ; await pause(clock, timeouts.pollMs)) {
      const isUp = await liveness.isReachable();
      const nowMs = clock.nowMs();
      if (isUp) unreachableSinceMs = null;
      else unreachableSinceMs ??= nowMs;
      if (unreachableSinceMs !== null && nowMs - unreachableSinceMs >= timeouts.haltMs) return null;
      // Ignore cancellation once the board is unreachable: it is shutting down and needs the cut.
      if (!isUp) continue;
      const text = `Board ${sid} was asked to shut down and is still running, without its server.`;
      const restart = `To restart it, even if it shuts down later, ${restartHint(sid)}.`;
      if (this.job.isCanceled) {
        this.job.isLeftRunning = true;
        return `Canceled: the power was not cut. ${text} ${restart}`;
      }
      if (nowMs > deadlineMs) return `${text} ${NOT_CUT_HINT} ${restart}`;
    }
  }
}

export function restartHint(sid: number): string {
  return `run \`picket power cycle ${sid} --now\``;
}

/**
 * Fails if the relay reports off while the board responds. The relay's contact may be inverted, in
 * which case switching it on would cut the board's power.
 */
export function checkWiring(
  sid: number,
  isOn: boolean | null,
  probe: BoardProbeResult,
): PowerOutcome | null {
  if (isOn !== false || !probe.isResponding) return null;
  const message = `The relay of board ${sid} reports that it is off, but its server responds`;
  return outcome('failed', `${message}. ${invertedWiringText(sid)} Nothing was switched.`);
}

function invertedWiringText(sid: number): string {
  const remedy = `correct contact= in picket.power.${sid}`;
  return `The relay contact is inverted, or it powers something else: ${remedy}.`;
}
