/** Takes real boards down and restores them, either with relays or by prompting the operator. */
import type { Board, FaultSupport, SwitchTimes } from '../boards.ts';

/** The faults that can be injected from outside a board. */
export type Outage = 'power' | 'cable' | 'stop';

export interface Switcher {
  /** `down` contains the sids that are already down because of other faults. */
  support(kind: Outage, sids: readonly number[], down: ReadonlySet<number>): FaultSupport;
  /** `takeDown` and `restore` resolve to the time at which each board was switched. */
  takeDown(kind: Outage, boards: readonly Board[], down: ReadonlySet<number>): Promise<SwitchTimes>;
  restore(kind: Outage, boards: readonly Board[], down: ReadonlySet<number>): Promise<SwitchTimes>;
}
