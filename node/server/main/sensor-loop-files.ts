/**
 * Reads the files in which deploy/bin/sensor-loop.sh records the output of `vcgencmd` and the
 * hardware description. A shell cannot connect to the socket that the full host agent uses.
 */
import fs from 'node:fs';
import os from 'node:os';
import { parseFields } from '../../common/formats/json.ts';
import { readOrEmpty } from '../../common/formats/optional-files.ts';
import type { BoardModel } from '../../common/signals/board-model.ts';
import { readFirmware } from '../../common/signals/sources/firmware.ts';
import type { AgentReading } from '../../common/signals/sources/host-readings.ts';
import { type RunProgram, VCGENCMD_INTERVAL_MS } from '../../common/signals/sources/vcgencmd.ts';
import { RamFile } from '../runtime/board/fault-store.ts';

export interface SensorLoopListener {
  onReadings(readings: readonly AgentReading[]): void;
  onFacts(facts: unknown): void;
}

/** An older record is from a loop that was killed. */
const AGE_MS_MAX = 2 * VCGENCMD_INTERVAL_MS;
const UPTIME_STEP_MS = 10;
const NOT_FOUND_CODE = '127';

export function sensorLoopFiles(dataDir: string): Record<'readings' | 'hardware', RamFile> {
  return { readings: new RamFile('readings', dataDir), hardware: new RamFile('hardware', dataDir) };
}

export class SensorLoopReader {
  private readonly paths: Record<'readings' | 'hardware', readonly string[]>;
  private readonly listener: SensorLoopListener;
  private record = '';
  private description = '';
  private dueAtMs = 0;

  constructor(dataDir: string, listener: SensorLoopListener) {
    const { readings, hardware } = sensorLoopFiles(dataDir);
    this.paths = { readings: readings.paths, hardware: hardware.paths };
    this.listener = listener;
  }

  /** Reports each record once. Call it before each poll of the sensors. */
  async poll(model: BoardModel): Promise<void> {
    if (performance.now() < this.dueAtMs && this.description !== '') return;
    const record = readFirst(this.paths.readings);
    // The loop may be writing the file.
    if (!record.endsWith('\n')) return;
    const [uptime, ...lines] = record.split('\n');
    const ageMs = 1000 * (os.uptime() - Number(uptime));
    if (!(ageMs >= 0 && ageMs < AGE_MS_MAX)) return;
    const description = readFirst(this.paths.hardware);
    if (description !== '' && description !== this.description) {
      this.description = description;
      this.listener.onFacts(parseFields(description));
    }
    if (record === this.record) return;
    this.record = record;
    this.dueAtMs = performance.now() + VCGENCMD_INTERVAL_MS - ageMs - UPTIME_STEP_MS;
    this.listener.onReadings(await readFirmware(model, replay(lines)));
  }
}

/** Tests for the file first, because most boards with a full agent would throw every second. */
function readFirst(paths: readonly string[]): string {
  const file = paths.find((it) => fs.existsSync(it));
  return file === undefined ? '' : readOrEmpty(file);
}

/** Each line is `ARGUMENTS:EXIT CODE:OUTPUT`. */
function replay(lines: readonly string[]): RunProgram {
  return async (program, args) => {
    const line = lines.find((it) => it.startsWith(`${args.join(' ')}:`)) ?? '';
    const [, exitCode, stdout = ''] = /:(\d+):(.*)/.exec(line) ?? [];
    if (exitCode === '0') return stdout;
    const code = exitCode === NOT_FOUND_CODE ? 'ENOENT' : exitCode;
    throw Object.assign(new Error(`${program} has failed`), { code, stdout });
  };
}
