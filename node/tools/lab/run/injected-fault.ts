/** A fault that a step has injected, as the guarantee checks need it. */
import type { Fault } from '../boards/faults.ts';

export interface InjectedFault {
  readonly fault: Fault;
  readonly sids: readonly number[];
  readonly text: string;
  /** The leader just before the fault. */
  readonly leader: number | undefined;
  /** The voters just before the fault. Undefined if they cannot have changed since the start. */
  readonly voters?: readonly number[] | undefined;
  /** How the emulation on this kind of board differs from the real fault. */
  readonly caveat: string | undefined;
  readonly requestedMs: number;
  /** When the fault started to take effect. */
  readonly fromMs: number;
  /** When the fault was confirmed on all its boards. On real boards, this is seconds later. */
  readonly confirmedMs: number;
  /** When the repair started; Infinity until then. */
  toMs: number;
}
