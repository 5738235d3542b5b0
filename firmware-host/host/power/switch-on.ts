/** Gives a board its power, and waits until the others see it at work. */
import type { Job } from './job.ts';
import { type Outcome, outcome } from './orders.ts';
import { contradiction } from './wiring.ts';
import { inWords, type Workbench } from './workbench.ts';

export async function switchOn(sid: number, bench: Workbench, job: Job): Promise<Outcome> {
  const { ensemble, paces, relays, times } = bench;
  const { relay, isOn } = await relays.reach(sid);
  const wrong = contradiction(sid, isOn, await ensemble.lookAt(sid));
  if (wrong !== null) return wrong;
  await relay.on();
  times.forget(sid);
  const patience = inWords(paces.startMsMax);
  job.say(
    `Board ${sid} has power, by ${relay.name}. Its peer may take up to ${patience} to start.`,
  );
  return await job.during(`waiting for server ${sid} to start.`, () => started(sid, bench, job));
}

async function started(sid: number, bench: Workbench, job: Job): Promise<Outcome> {
  const { clock, ensemble, paces } = bench;
  const untilMs = clock.nowMs() + paces.startMsMax;
  for (;;) {
    const { answers, isAtWork } = await ensemble.lookAt(sid);
    if (isAtWork === true) return outcome('done', `Board ${sid} is on, and its peer is at work.`);
    if (clock.nowMs() > untilMs) {
      const what = answers ? 'its peer has no leader yet' : 'nothing is heard of its peer';
      const after = `after ${inWords(paces.startMsMax)} ${what}`;
      return outcome('failed', `The relay says that board ${sid} is on, but ${after}.`);
    }
    if (job.isCancelled) {
      return outcome('failed', `Cancelled by another command before server ${sid} had started.`);
    }
    await job.pause(paces.lookMs);
  }
}
