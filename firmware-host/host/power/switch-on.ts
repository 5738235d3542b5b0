/** Switches a board on and waits until the other servers see it online. */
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
