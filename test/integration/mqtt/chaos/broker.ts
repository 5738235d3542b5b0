/** A Mosquitto with a store on disk, which is restarted in each way that a real one can be. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Prng } from '../../../../node/core/prng.ts';
import { MOSQUITTO_PROGRAM } from '../../../helpers/mqtt/mqtt.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { Program } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

/** The longer outages outlast the replay buffer. */
const OUTAGE_MS_MAX = 5000;

/** Mosquitto saves its store when it stops, so a kill takes it back to the restart before. */
export const RESTARTS = [
  { signal: 'SIGTERM', keepsStore: true },
  { signal: 'SIGKILL', keepsStore: true },
  { signal: 'SIGTERM', keepsStore: false },
  { signal: 'SIGKILL', keepsStore: false },
] as const;

export class RestartingBroker {
  readonly url: string;
  readonly counts = { restarts: 0, withoutStore: 0 };
  private readonly dir = tempDir();
  private readonly config = path.join(this.dir, 'mosquitto.conf');
  private program: Program | undefined;

  static async start(): Promise<RestartingBroker> {
    const [port = 0] = await claimPorts(1);
    const broker = new RestartingBroker(port);
    await broker.launch();
    return broker;
  }

  private constructor(port: number) {
    this.url = `mqtt://127.0.0.1:${port}`;
    const lines = [
      `listener ${port} 127.0.0.1`,
      'allow_anonymous true',
      // Under root, Mosquitto would switch to a user who cannot write the directory.
      `user ${os.userInfo().username}`,
      'persistence true',
      `persistence_location ${this.dir}/`,
    ];
    fs.writeFileSync(this.config, `${lines.join('\n')}\n`);
  }

  /** Restarts the broker `count` times, `intervalMs` apart. */
  async run(count: number, intervalMs: number, prng: Prng, log: (line: string) => void) {
    const store = path.join(this.dir, 'mosquitto.db');
    const startMs = performance.now();
    for (let i = 0; i < count; i += 1) {
      // The first round has every kind, in an order in which the kill finds an outdated store.
      const { signal, keepsStore } = RESTARTS[i] ?? prng.pick(RESTARTS);
      const outageMs = prng.below(Math.min(OUTAGE_MS_MAX, intervalMs / 3));
      await pause(Math.max(0, startMs + (i + 0.5) * intervalMs - performance.now()));
      await this.program?.stop(signal);
      if (!keepsStore) fs.rmSync(store, { force: true });
      const hasStore = fs.existsSync(store);
      await pause(outageMs);
      await this.launch();
      this.counts.restarts += 1;
      if (!hasStore) this.counts.withoutStore += 1;
      log(`broker: ${signal}, down for ${outageMs} ms, ${hasStore ? 'with' : 'without'} its store`);
    }
  }

  async stop(): Promise<void> {
    await this.program?.stop();
  }

  private async launch(): Promise<void> {
    this.program = new Program(MOSQUITTO_PROGRAM ?? 'mosquitto', ['-c', this.config]);
    await this.program.waitFor(/running/);
  }
}
