/** Slow links and cards. */
import type { Prng } from '../../node/core/prng.ts';
import type { FaultableEnsemble } from './link-faults.ts';

export type SlowFault =
  /** Log-normal one-way delays on every board's link, as on Wi-Fi with power saving. */
  | { readonly kind: 'jitter'; readonly medianMs: number }
  /** Every connection of a board is limited to this rate. */
  | { readonly kind: 'bandwidth'; readonly bytesPerMs: number }
  /** The link of the current leader pauses for `pauseMs`, once in `everyMs`. */
  | { readonly kind: 'pauses'; readonly pauseMs: number; readonly everyMs: number }
  /** The last board is far away, and its uplink pauses like that. */
  | {
      readonly kind: 'uplink';
      readonly roundTripMs: number;
      readonly pauseMs: number;
      readonly everyMs: number;
    }
  /** All cards stall, and recover within `spreadMs` of each other. */
  | { readonly kind: 'busyCards'; readonly spreadMs: number }
  /** All cards write at this rate. */
  | { readonly kind: 'slowCards'; readonly bytesPerMs: number };

export const SLOW_KINDS = ['jitter', 'bandwidth', 'pauses', 'busyCards', 'slowCards'] as const;

/** How long the timeouts may take to adapt. */
export const ADAPTATION_MS = 60_000;
/** The longest time that jitter or a pause delays a packet. */
export const LINK_DELAY_MS_MAX = 5600;

export function needsAdaptation({ kind }: { readonly kind: string }): boolean {
  return kind === 'jitter' || kind === 'pauses';
}

export function delaysPackets(fault: { readonly kind: string }): boolean {
  return needsAdaptation(fault) || fault.kind === 'uplink';
}

export function generateSlowFault(prng: Prng, kind = prng.pick(SLOW_KINDS)): SlowFault {
  switch (kind) {
    case 'jitter':
      return { kind, medianMs: prng.pick([30, 45, 45, 60]) };
    case 'pauses':
      return { kind, pauseMs: prng.pick([700, 1400, 4000]), everyMs: 8000 + prng.below(8000) };
    case 'busyCards':
      return { kind, spreadMs: prng.pick([1, 3000]) };
    default:
      return { kind, bytesPerMs: prng.pick([500, 1250, 4000]) };
  }
}

/** Returns the function that heals the fault. */
export function injectSlowFault(
  ensemble: FaultableEnsemble,
  fault: SlowFault,
  forMs: number,
): () => void {
  const { boards, network, time, log } = ensemble;
  log.note(0, `slow: ${JSON.stringify(fault)}`);
  if (fault.kind === 'pauses' || fault.kind === 'uplink') {
    let isHealed = false;
    const distant = fault.kind === 'uplink' ? boards.at(-1) : undefined;
    const uplink = distant && network.linkOf(distant.host);
    if (uplink && fault.kind === 'uplink') uplink.distanceMs = fault.roundTripMs / 2;
    const pause = (): void => {
      if (isHealed) return;
      const board = distant ?? ensemble.leader;
      if (board !== undefined) network.linkOf(board.host).pause(fault.pauseMs);
      time.at(time.nowMs + fault.everyMs, pause);
    };
    pause();
    return () => {
      isHealed = true;
      if (uplink) uplink.distanceMs = 0;
    };
  }
  const set = (isOn: boolean): void => {
    for (const { sid, host, drive } of boards) {
      if (fault.kind === 'jitter') network.linkOf(host).medianMs = isOn ? fault.medianMs : 0;
      else if (fault.kind !== 'busyCards') {
        const device = fault.kind === 'bandwidth' ? network.linkOf(host) : drive;
        device.bytesPerMs = isOn ? fault.bytesPerMs : Number.POSITIVE_INFINITY;
      } else if (isOn) drive.stall(forMs - fault.spreadMs * (1 - sid / boards.length));
    }
  };
  set(true);
  return () => set(false);
}
