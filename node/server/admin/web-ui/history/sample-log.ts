/** The last hour of load and temperature for the charts, in ring buffers of a fixed size. */
import type { Clock } from '../../../../core/clock.ts';
import type { Samples, ServerSeriesName } from '../api-types.ts';
import { WEB_UI_LIMITS } from '../limits.ts';

/** A missing value leaves a gap in its series. */
export type ServerSample = Readonly<Partial<Record<ServerSeriesName, number | null>>>;

const SIZE = WEB_UI_LIMITS.samplesMax;

export class SampleLog {
  /** The number of samples recorded since the start. */
  serial = 0;
  private readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  /** Monotonic, because a board without a real-time clock sets its date some time after booting. */
  private readonly timesMs = new Float64Array(SIZE);
  private readonly commits = new Float32Array(SIZE);
  private readonly servers = new Map<number, ServerSeries>();

  constructor(clock: Pick<Clock, 'monotonicMs' | 'wallMs'>) {
    this.clock = clock;
  }

  /** Tracks at most `sampledServersMax` servers. New ones are added in the order of `servers`. */
  record(commitsPerSecond: number | null, servers: ReadonlyMap<number, ServerSample>): void {
    const slot = this.serial % SIZE;
    this.timesMs[slot] = this.clock.monotonicMs();
    this.commits[slot] = commitsPerSecond ?? Number.NaN;
    for (const sid of servers.keys()) {
      if (this.servers.has(sid) || this.servers.size === WEB_UI_LIMITS.sampledServersMax) continue;
      this.servers.set(sid, { seenSerial: 0, rings: mapSeries(newRing) });
    }
    for (const [sid, series] of this.servers) {
      const sample = servers.get(sid);
      if (sample !== undefined) series.seenSerial = this.serial;
      if (this.serial - series.seenSerial >= SIZE) this.servers.delete(sid);
      for (const name of NAMES) series.rings[name][slot] = sample?.[name] ?? Number.NaN;
    }
    this.serial += 1;
  }

  /** The newest `count` samples, oldest first. */
  newest(count: number = SIZE): Samples {
    const { serial, clock } = this;
    const length = Math.min(count, serial);
    const slots = Array.from({ length }, (_, i) => (serial - length + i) % SIZE);
    const offsetMs = clock.wallMs() - clock.monotonicMs();
    const read = (ring: Float32Array): (number | null)[] =>
      slots.map((slot) => {
        const value = ring[slot] ?? Number.NaN;
        return Number.isNaN(value) ? null : Math.round(100 * value) / 100;
      });
    return {
      serial,
      timesMs: slots.map((slot) => Math.round((this.timesMs[slot] ?? 0) + offsetMs)),
      commitsPerSecond: read(this.commits),
      servers: [...this.servers]
        .sort(([a], [b]) => a - b)
        .map(([sid, { rings }]) => ({ sid, ...mapSeries((name) => read(rings[name])) })),
    };
  }
}

interface ServerSeries {
  /** The serial number of the last sample that included this server. */
  seenSerial: number;
  readonly rings: Readonly<Record<ServerSeriesName, Float32Array>>;
}

function mapSeries<T>(create: (name: ServerSeriesName) => T): Record<ServerSeriesName, T> {
  return {
    readsPerSecond: create('readsPerSecond'),
    writesPerSecond: create('writesPerSecond'),
    writeLatencyMs: create('writeLatencyMs'),
    clients: create('clients'),
    memoryBytes: create('memoryBytes'),
    celsius: create('celsius'),
  };
}

const NAMES = Object.values(mapSeries((name) => name));

function newRing(): Float32Array {
  return new Float32Array(SIZE).fill(Number.NaN);
}
