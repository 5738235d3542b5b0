/** Takes real boards down and restores them, either with relays or by prompting the operator. */
import type { Ability, Board, SwitchTimes } from '../boards.ts';

/** The faults that can be injected from outside a board. */
export type Outage = 'power' | 'cable' | 'stop';

export interface Switcher {
  /** `away` contains the sids that are already down because of other faults. */
  ability(kind: Outage, sids: readonly number[], away: ReadonlySet<number>): Ability;
  /** `takeAway` and `giveBack` resolve to the time at which each board was switched. */
  takeAway(kind: Outage, boards: readonly Board[], away: ReadonlySet<number>): Promise<SwitchTimes>;
  giveBack(kind: Outage, boards: readonly Board[], away: ReadonlySet<number>): Promise<SwitchTimes>;
}
