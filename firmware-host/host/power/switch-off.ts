/**
 * One *off*, from the order to what the ensemble sees of it. `switchOff` has the steps in their
 * order.
 */
import { errorMessage } from '../../../node/core/system-error.ts';
import type { Relay } from '../../relays/relay.ts';
import type { Sight } from './ensemble.ts';
import { howToCancel, type Job } from './job.ts';
import { type Order, type Outcome, outcome, plainOrder } from './orders.ts';
import { HostSilentError } from './other-hosts.ts';
import { contradiction, exchangedText } from './wiring.ts';
import { inWords, pause, type Workbench } from './workbench.ts';

const PULL = 'Its power is not cut; --now would pull the plug.';
/** So long the next pause and look may take. */
const NEXT_LOOK_MS = 2500;
/** Polls between two attempts to cut the power: two seconds. */
const RETRY_POLLS = 4;

/** Each step but the last says why it ends here, or null to go on. */
export async function switchOff(order: Order, bench: Workbench, job: Job): Promise<Outcome> {
  const { relay, isOn } = await bench.relays.reach(order.sid);
  const before = await bench.ensemble.lookAt(order.sid);
  const wrong = contradiction(order.sid, isOn, before);
  if (wrong !== null) return wrong;
  const off = new Off(order, bench, job, relay, before);
  // A relay that cannot say is as it was switched last, unless somebody has plugged the board in.
  const wasOff = isOn === null ? bench.times.of(order.sid) !== null : !isOn;
  if (wasOff && !before.answers) return (await off.cut()) ?? (await off.effect());
  return (
    (await off.isAnotherSwitched()) ??
    (await off.isNeeded()) ??
    (await off.wouldStrand()) ??
    off.isCancelled() ??
    off.timeIsLost() ??
    (await off.shutDown()) ??
    (await off.cut()) ??
    (await off.effect())
  );
}

class Off {
  private readonly order: Order;
  private readonly bench: Workbench;
  private readonly job: Job;
  private readonly relay: Relay;
  private readonly before: Sight;
  private readonly runBefore: string | null;
  private isShutDown = false;

  constructor(order: Order, bench: Workbench, job: Job, relay: Relay, before: Sight) {
    this.order = order;
    this.bench = bench;
    this.job = job;
    this.relay = relay;
    this.before = before;
    this.runBefore = bench.runOf(order.sid);
  }

  /** Two boards of which each could be spared cannot always both be. */
  async isAnotherSwitched(): Promise<Outcome | null> {
    // The host of this very board, too: it may just be switching the one on which this host runs.
    const { sids } = this.bench.others;
    const busy = await Promise.all(sids.map((sid) => this.bench.others.switchingAt(sid)));
    const found = busy.findIndex((each) => each !== null);
    if (found === -1) return null;
    const what = `Just now the host of board ${sids[found]} switches board ${busy[found]}`;
    return outcome('failed', `${what}. Try again when that is done.`);
  }

  async isNeeded(): Promise<Outcome | null> {
    const { ensemble, refusals } = this.bench;
    const { sid, anyway } = this.order;
    const isOverridden = refusals.isOverridden(sid, anyway);
    const { isSpare, text } = await ensemble.maySpare(sid);
    if (isSpare || isOverridden) {
      this.job.say(isSpare ? text : `The ensemble needs board ${sid}, and you want it off anyway.`);
      return null;
    }
    return outcome('needed', text, { number: refusals.refuse(sid) });
  }

  /** A board that has halted starts again only if its power is cut, so that has to be possible. */
  async wouldStrand(): Promise<Outcome | null> {
    const { sid, isNow } = this.order;
    if (isNow) return null;
    const broker = await this.bench.brokerOn(sid);
    if (broker !== null) {
      const why = `its relay is switched through the broker ${broker}, which runs on that board`;
      const remedy = `Use url=… or another broker in picket.power.${sid}.`;
      return outcome('failed', `Board ${sid} is not shut down: ${why}. ${remedy} ${PULL}`);
    }
    try {
      await this.relay.checkOff?.();
      return null;
    } catch (error) {
      return outcome('failed', `Board ${sid} is not shut down: ${errorMessage(error)}.`);
    }
  }

  isCancelled(): Outcome | null {
    if (!this.job.isCancelled) return null;
    return outcome('failed', `Cancelled: board ${this.order.sid} keeps running.`);
  }

  /** Kept before anything happens: a board must not stay off because a disk is full. */
  timeIsLost(): Outcome | null {
    const { paces, times } = this.bench;
    const { sid, forMs } = this.order;
    try {
      times.note(sid, forMs + paces.downMsMax, this.relay.hasTimer);
      return null;
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      const what = 'when to switch it on again cannot be written down';
      return outcome('failed', `Board ${sid} stays on: ${what} (${why}).`);
    }
  }

  /** In good order: the lead goes to another board, the file systems are written. */
  async shutDown(): Promise<Outcome | null> {
    const { sid, isNow } = this.order;
    if (isNow) return null;
    this.job.say(`Board ${sid} is asked to shut down.`);
    const limit = inWords(this.bench.paces.downMsMax);
    const what = `waiting up to ${limit} for board ${sid} to halt. ${howToCancel(sid)}`;
    const problem = await this.job.during(what, () => this.shutDownProblem());
    if (problem === null) {
      this.isShutDown = true;
      return null;
    }
    this.bench.times.forget(sid);
    return outcome('failed', problem);
  }

  /** Retries for a halted board, which would otherwise stay down. */
  async cut(): Promise<Outcome | null> {
    const { clock, paces, times } = this.bench;
    const { sid, forMs } = this.order;
    const untilMs = clock.nowMs() + (this.isShutDown ? paces.cutMsMax : 0);
    for (let isFirst = true; ; isFirst = false) {
      try {
        times.note(sid, forMs, this.relay.hasTimer);
        await this.relay.off(forMs);
        this.job.say(`The power of board ${sid} is cut, by ${this.relay.name}.`);
        return null;
      } catch (error) {
        // The time stays: the relay may have switched without saying so.
        const what = `The power of board ${sid} is not cut: ${errorMessage(error)}.`;
        if (!this.isShutDown) return outcome('failed', what);
        if (clock.nowMs() >= untilMs) {
          const remedy = `${restartText(sid)}, or unplug it and plug it in again`;
          return outcome('failed', `Board ${sid} is halted. ${what} To start it, ${remedy}.`);
        }
        if (isFirst) this.job.say(`${what} Retrying for ${inWords(paces.cutMsMax)}.`);
      }
      await pause(clock, RETRY_POLLS * paces.lookMs);
    }
  }

  /**
   * The relay has said that it is done. What do the others see? A peer that answers shows that the
   * relay had no effect, but only before the power returns, and only the run that was there before.
   */
  effect(): Promise<Outcome> {
    const what = `waiting for the other servers to see that board ${this.order.sid} is off.`;
    return this.job.during(what, () => this.watchEffect());
  }

  private async watchEffect(): Promise<Outcome> {
    const { clock, ensemble, paces, times } = this.bench;
    const { sid, forMs } = this.order;
    const untilMs = clock.nowMs() + paces.seenMsMax;
    for (;;) {
      const sight = await ensemble.lookAt(sid);
      const returnsInMs = times.of(sid)?.returnsInMs ?? 0;
      if (returnsInMs === 0) {
        return outcome(
          'done',
          `Board ${sid} was off for ${inWords(forMs)}. Its power returns now.`,
        );
      }
      if (!sight.answers && sight.isAtWork !== true) return this.isOff(sight, returnsInMs);
      if (this.hasNewRun()) {
        const text = `Board ${sid} was off, and has power again already`;
        return outcome('done', `${text}: its peer has started anew.`);
      }
      const leftMs = Math.min(untilMs - clock.nowMs(), returnsInMs);
      if (sight.answers && leftMs < NEXT_LOOK_MS) return await this.noEffect(sight);
      // Beside Apache's servers, the others take as long as syncLimit to miss it.
      if (leftMs <= 0) return this.isOff(sight, returnsInMs);
      await pause(clock, paces.lookMs);
    }
  }

  private isOff({ isAtWork }: Sight, returnsInMs: number): Outcome {
    const who = isAtWork === false ? 'The others see that it is gone' : 'Nothing answers there';
    const text = `Board ${this.order.sid} is off. ${who}.`;
    return outcome('done', `${text} Its power returns in ${inWords(returnsInMs)}.`);
  }

  private hasNewRun(): boolean {
    const run = this.bench.runOf(this.order.sid);
    return this.runBefore !== null && run !== null && run !== this.runBefore;
  }

  private async noEffect({ away }: Sight): Promise<Outcome> {
    const { times } = this.bench;
    const { sid } = this.order;
    const what = `The relay says that board ${sid} is off, and yet its peer goes on answering`;
    const wrong = away.filter((each) => !this.before.away.includes(each));
    if (wrong.length > 0) {
      await this.relay.on();
      times.forget(sid);
      const text = `${what}; instead, board ${wrong.join(', ')} has gone, and has its power again.`;
      return outcome('failed', `${text} Correct the lines picket.power.N: they are exchanged.`);
    }
    // What the relay calls on would take the power from a board that has it now.
    times.forget(sid);
    return outcome('failed', `${what}. ${exchangedText(sid)} The relay stays as it is.`);
  }

  /** Null when the board is down, else what is wrong, in sentences. */
  private async shutDownProblem(): Promise<string | null> {
    const { clock, findMachine, others, paces } = this.bench;
    const { sid } = this.order;
    const machine = await findMachine(sid);
    try {
      const { end, text } = await others.ask(sid, plainOrder('shutDown', sid), this.job.say);
      if (end !== 'done') return `${text} ${PULL}`;
    } catch (error) {
      if (!(error instanceof HostSilentError)) throw error;
      // A host ends with its board, perhaps before it has said so.
      if (error.isRefused) return `${error.message} Its power is not cut.`;
      if (!error.hasBegun) return `${error.message} ${PULL}`;
    }
    const untilMs = clock.nowMs() + paces.downMsMax;
    for (let silentSinceMs: number | null = null; ; await pause(clock, paces.lookMs)) {
      const isUp = await machine.answers();
      const nowMs = clock.nowMs();
      if (isUp) silentSinceMs = null;
      else silentSinceMs ??= nowMs;
      if (silentSinceMs !== null && nowMs - silentSinceMs >= paces.haltMs) return null;
      // A board that has gone silent is halting, and needs the cut whatever else happens.
      if (!isUp) continue;
      const what = `Board ${sid} was told to shut down, and still runs, without its peer.`;
      const restart = `To restart it, also if it halts later, ${restartText(sid)}.`;
      if (this.job.isCancelled) {
        this.job.isLeftRunning = true;
        return `Cancelled: the power is not cut. ${what} ${restart}`;
      }
      if (nowMs > untilMs) return `${what} ${PULL} ${restart}`;
    }
  }
}

export function restartText(sid: number): string {
  return `run \`picket power cycle ${sid} --now\``;
}
