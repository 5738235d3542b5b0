/** Whoever takes real boards away and gives them back: relays, or a person. */
import type { Ability, Board, SwitchTimes } from '../boards.ts';

/** The faults that can be made from outside a board. */
export type Outage = 'power' | 'cable' | 'stop';

export interface Switcher {
  /** `away` are the sids that other faults have taken already. */
  ability(kind: Outage, sids: readonly number[], away: ReadonlySet<number>): Ability;
  /** Both resolve to the time of the effect on each board. */
  takeAway(kind: Outage, boards: readonly Board[], away: ReadonlySet<number>): Promise<SwitchTimes>;
  giveBack(kind: Outage, boards: readonly Board[], away: ReadonlySet<number>): Promise<SwitchTimes>;
}
