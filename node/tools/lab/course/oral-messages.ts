/**
 * A model of the Byzantine generals: the algorithm OM(m) of Lamport, Shostak and Pease (1982), with
 * function calls as messages. Picket does not use it; Zab assumes that no server lies.
 */
import type { Prng } from '../../../core/prng.ts';

export type Order = 'attack' | 'retreat';

export const COMMANDER = 0;

export interface Army {
  /** Includes the commander. Lieutenants are numbered from 1. */
  readonly generals: number;
  readonly traitors: readonly number[];
  /** The order that a loyal commander gives. */
  readonly order: Order;
}

export interface OralMessage {
  readonly from: number;
  readonly to: number;
  readonly order: Order;
  readonly isLie: boolean;
}

/** One execution of the algorithm. */
export interface Battle extends Army {
  readonly messages: readonly OralMessage[];
  /** The decision of each loyal lieutenant. */
  readonly decisions: ReadonlyMap<number, Order>;
  /** True if all loyal lieutenants decided alike, and obeyed the commander if he is loyal. */
  readonly hasAgreement: boolean;
}

/** `lies(n)` decides whether the traitors' n-th message is inverted. */
export function simulateBattle(army: Army, lies: (n: number) => boolean): Battle {
  const { generals, traitors, order } = army;
  const messages: OralMessage[] = [];
  let traitorMessageCount = 0;
  const send: Send = (from, to, truth) => {
    const isLie = traitors.includes(from) && lies(traitorMessageCount++);
    const opposite = truth === 'attack' ? 'retreat' : 'attack';
    const sent = isLie ? opposite : truth;
    messages.push({ from, to, order: sent, isLie });
    return sent;
  };
  const all = runOralMessages(traitors.length, COMMANDER, order, range(generals).slice(1), send);
  const decisions = new Map([...all].filter(([general]) => !traitors.includes(general)));
  const outcomes = new Set(decisions.values());
  if (!traitors.includes(COMMANDER)) outcomes.add(order);
  return { ...army, messages, decisions, hasAgreement: outcomes.size <= 1 };
}

type Send = (from: number, to: number, truth: Order) => Order;

/** Each lieutenant's conclusion about the order from `sender`, after `m` rounds of forwarding. */
function runOralMessages(
  m: number,
  sender: number,
  order: Order,
  lieutenants: readonly number[],
  send: Send,
): Map<number, Order> {
  const received = new Map(lieutenants.map((to) => [to, send(sender, to, order)]));
  if (m === 0) return received;
  const forwarded = [...received].map(([from, sent]) => {
    const others = lieutenants.filter((other) => other !== from);
    return runOralMessages(m - 1, from, sent, others, send).set(from, sent);
  });
  return new Map(
    lieutenants.map((general) => {
      const attacks = forwarded.filter((round) => round.get(general) === 'attack').length;
      return [general, attacks * 2 > forwarded.length ? 'attack' : 'retreat'];
    }),
  );
}

/** All executions for one number of generals and traitors. */
export interface Campaign {
  readonly generals: number;
  readonly traitors: number;
  readonly battles: readonly Battle[];
  /** True if every combination of lies was tried; false for a random sample. */
  readonly isExhaustive: boolean;
}

const LIE_PATTERNS_MAX = 32;

/** Runs the algorithm with every choice of traitors and both orders. */
export function runCampaign(generals: number, traitorCount: number, prng: Prng): Campaign {
  const battles: Battle[] = [];
  let isExhaustive = true;
  for (const traitors of combinations(range(generals), traitorCount)) {
    for (const order of ['attack', 'retreat'] as const) {
      const army = { generals, traitors, order };
      const patternCount =
        2 ** simulateBattle(army, () => true).messages.filter(({ isLie }) => isLie).length;
      if (patternCount > LIE_PATTERNS_MAX) isExhaustive = false;
      for (const pattern of range(Math.min(patternCount, LIE_PATTERNS_MAX))) {
        const lies = (n: number): boolean =>
          patternCount > LIE_PATTERNS_MAX ? prng.oneIn(2) : (pattern >> n) % 2 > 0;
        battles.push(simulateBattle(army, lies));
      }
    }
  }
  return { generals, traitors: traitorCount, battles, isExhaustive };
}

function combinations(items: readonly number[], count: number): number[][] {
  if (count === 0) return [[]];
  return items.flatMap((item, index) =>
    combinations(items.slice(index + 1), count - 1).map((rest) => [item, ...rest]),
  );
}

function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}
