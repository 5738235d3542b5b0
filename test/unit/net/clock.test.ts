/** The real, virtual and simulated clocks all pass the same contract tests. */

import { systemClock } from '../../../node/net/system-clock.ts';
import { type ClockUnderTest, clockContract } from '../../contract/clock-contract.ts';
import { eventually } from '../../helpers/net/ports.ts';
import { VirtualClock, VirtualTime } from '../../helpers/sim/virtual-time.ts';
import { Crystal, SimClock } from '../../sim/world/sim-clock.ts';
import { SimMachine } from '../../sim/world/sim-machine.ts';

clockContract('real clock', () => ({ clock: systemClock, until: eventually }));

/** Returns an `until` function that runs virtual-time events until the condition holds. */
function createUntil(time: VirtualTime): ClockUnderTest['until'] {
  return async (what, condition) => {
    while (!condition()) {
      if (!time.runNext(Number.POSITIVE_INFINITY)) throw new Error(`timed out waiting for ${what}`);
    }
  };
}

clockContract('virtual clock', () => {
  const clock = new VirtualClock(Date.UTC(2026, 0, 1));
  return { clock, until: createUntil(clock.time) };
});

for (const rate of [1, 0.5, 1.1]) {
  clockContract(`simulated clock that runs ${rate} times as fast`, () => {
    const time = new VirtualTime();
    const machine = new SimMachine(time, '10.0.0.1');
    machine.startProcess();
    const clock = new SimClock(machine, new Crystal(time, rate), 0);
    return { clock, until: createUntil(time) };
  });
}

clockContract('simulated clock that changes its rate', () => {
  const time = new VirtualTime();
  const machine = new SimMachine(time, '10.0.0.1');
  machine.startProcess();
  const crystal = new Crystal(time, 1);
  const drift = (atMs: number): void =>
    time.at(atMs, () => {
      crystal.drift(crystal.rate === 2 ? 0.5 : 2);
      drift(atMs + 3);
    });
  drift(3);
  return { clock: new SimClock(machine, crystal, 0), until: createUntil(time) };
});
