/**
 * Signals that the host agent reads for the server, because they need a subprocess or another
 * service. They are used when the kernel provides no known reading.
 */
import type { Timers } from '../../../core/clock.ts';
import { READING_EXPIRES_MS, type Reading, type UpsAlarm } from '../signal.ts';
import { known, unknown, unsupported } from './source.ts';

/** The signals that a host agent may report. Any other is ignored. */
export const HOST_SIGNALS = ['inputVoltage', 'throttling', 'battery', 'mains'] as const;
export type HostSignal = (typeof HOST_SIGNALS)[number];

/** A reading from the host agent. `text` is the display value, or the reason why there is none. */
export interface AgentReading {
  readonly signal: string;
  readonly state: Reading['state'];
  readonly value: number;
  readonly text: string;
}

/** The pseudo-signal for a UPS alarm. Its value is `UpsAlarm.count`. */
const ALARM = 'upsAlarm';

const EXPIRED = unknown('the host agent has stopped reporting it');

export class HostReadings {
  /** The signals of the configured power supplies. */
  readonly expected: readonly HostSignal[];
  private readonly timers: Timers;
  private readonly latest = new Map<string, { readonly reading: Reading; readonly atMs: number }>();

  /** `supplies` are the power supplies that zoo.cfg configures. */
  constructor(timers: Timers, supplies: { ups?: unknown; mainsLost?: unknown } = {}) {
    this.timers = timers;
    if (supplies.ups !== undefined) this.expected = ['mains', 'battery'];
    else this.expected = supplies.mainsLost === undefined ? [] : ['mains'];
  }

  update(readings: readonly AgentReading[]): void {
    const atMs = this.timers.nowMs();
    for (const each of readings) {
      const isSupported =
        each.signal === ALARM || HOST_SIGNALS.some((name) => name === each.signal);
      if (isSupported) this.latest.set(each.signal, { reading: fromAgentReading(each), atMs });
    }
  }

  /** True until every configured power supply has been reported, even if as unknown. */
  get isPending(): boolean {
    return this.expected.some((signal) => !this.latest.has(signal));
  }

  get alarm(): UpsAlarm | undefined {
    const reading = this.current(ALARM);
    if (reading?.state !== 'known' || reading.value === 0) return undefined;
    return { reason: reading.text, count: reading.value };
  }

  /** Returns the same object until a new reading arrives or this one expires. */
  current(signal: HostSignal | typeof ALARM): Reading | undefined {
    const entry = this.latest.get(signal);
    if (entry === undefined) return undefined;
    if (this.timers.nowMs() - entry.atMs < READING_EXPIRES_MS) return entry.reading;
    return entry.reading.state === 'unsupported' ? undefined : EXPIRED;
  }
}

/** A count of 0 ends the alarm. */
export function alarmToAgentReading({ reason, count }: UpsAlarm): AgentReading {
  return { signal: ALARM, state: 'known', value: count, text: reason };
}

export function toAgentReading(signal: HostSignal, reading: Reading): AgentReading {
  const { state } = reading;
  if (state === 'known') return { signal, state, value: reading.value, text: reading.text };
  return { signal, state, value: 0, text: reading.why };
}

function fromAgentReading({ state, value, text }: AgentReading): Reading {
  if (state === 'known') return known(value, text);
  return state === 'unknown' ? unknown(text) : unsupported(text);
}
