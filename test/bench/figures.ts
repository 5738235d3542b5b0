/** The benchmark's figures, with their labels and units. */

export interface Figure {
  readonly title: string;
  readonly unit: string;
  readonly isMoreBetter: boolean;
  /** Whether the chart includes it. */
  readonly isCharted?: boolean;
}

export const FIGURES = {
  'write-1x1': more('write throughput, 1 client, 1 outstanding', '/s'),
  'write-8x16': more('write throughput, 8 clients, 16 outstanding each', '/s'),
  'write-64x16': charted(more('write throughput, 64 clients, 16 outstanding each', '/s')),
  create: charted(more('create throughput, 64 × 16', '/s')),
  read: charted(more('read throughput, 64 × 16', '/s')),
  mixed: charted(more('90 % reads, 10 % writes, 64 × 16', '/s')),
  watch: charted(more('watch notifications, 50 watchers', '/s')),
  'latency-p50': less("median write latency at 30 % of ZooKeeper's maximum", 'ms'),
  'latency-p99': charted(less("p99 write latency at 30 % of ZooKeeper's maximum", 'ms')),
  'write-cpu': charted(less('CPU time of all servers per 100,000 writes', 's')),
  'read-cpu': less('CPU time of all servers per 100,000 reads', 's'),
  start: charted(less('startup time until all three serve', 'ms')),
  'memory-idle': less('memory per server after startup', 'MB'),
  memory: charted(less('memory per server after load', 'MB')),
  'failover-kill': charted(less('write outage when the leader is killed', 'ms')),
  'failover-stop': less('write outage when the leader is stopped gracefully', 'ms'),
  'device-bytes': less('disk traffic per server for one 100-byte write, steady state', 'bytes'),
  'device-flushes': less('disk flushes per server for one write', ''),
  'device-bytes-busy': less('disk traffic per server and write, 64 × 16', 'bytes'),
} as const satisfies Record<string, Figure>;
export type FigureId = keyof typeof FIGURES;

function more(title: string, unit: string): Figure {
  return { title, unit, isMoreBetter: true };
}

function less(title: string, unit: string): Figure {
  return { title, unit, isMoreBetter: false };
}

function charted(figure: Figure): Figure {
  return { ...figure, isCharted: true };
}
