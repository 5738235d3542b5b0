/**
 * Reads the mains and battery state of a UPS that has no kernel driver, using Network UPS Tools, a
 * GPIO line, or both. With both, the GPIO line determines the mains state, because it is faster.
 */

import type { SupplyConfig } from '../../../node/common/config/peer-config.ts';
import { ALARM_CONFIRM_COUNT } from '../../../node/common/signals/signal.ts';
import {
  type AgentReading,
  alarmToAgentReading,
  toAgentReading,
} from '../../../node/common/signals/sources/host-readings.ts';
import type { RunProgram } from '../../../node/common/signals/sources/vcgencmd.ts';
import type { Timers } from '../../../node/core/clock.ts';
import type { Log } from '../../../node/core/log-sink.ts';
import { printable } from '../../../node/core/printable.ts';
import { limitRepeats } from '../../../node/core/repeat-limit.ts';
import { MainsLine } from './mains-line.ts';
import { readUps, type UpsReadings } from './ups-readings.ts';
import { UpsService } from './ups-service.ts';

/** Each query of an unreachable service opens a connection, so a long outage slows them down. */
const OUTAGE_MS = 60_000;
const OUTAGE_INTERVAL_MS = 20_000;

export interface SupplySensorOptions {
  readonly supplies: SupplyConfig;
  readonly timers: Timers;
  readonly log: Log;
  readonly run: RunProgram;
  readonly report: (readings: readonly AgentReading[]) => void;
  /** Called once for each imminent power failure. */
  readonly onPowerFailure: (reason: string) => void;
}

export class SupplySensor {
  private readonly options: SupplySensorOptions;
  private readonly service: UpsService | null;
  private readonly line: MainsLine | null;
  private ups: UpsReadings | null = null;
  private lastProblem: string | null = null;
  /** Consecutive responses that reported an imminent power failure. */
  private alarmCount = 0;
  private hasAlarmed = false;
  private connectedAtMs: number;
  private nextQueryMs = Number.NEGATIVE_INFINITY;

  constructor(options: SupplySensorOptions) {
    this.options = { ...options, log: limitRepeats(options.log, options.timers) };
    const { supplies, timers, log, run } = this.options;
    const { ups, mainsLost: line } = supplies;
    this.connectedAtMs = timers.nowMs();
    this.service = ups === undefined ? null : new UpsService(ups, timers);
    const onChange = (): void => this.report();
    this.line = line === undefined ? null : new MainsLine({ line, timers, log, run, onChange });
  }

  async start(): Promise<void> {
    await this.line?.start();
  }

  stop(): void {
    this.line?.stop();
    this.service?.close();
  }

  /** Queries the UPS service and sends the readings to the server. */
  async poll(): Promise<void> {
    const nowMs = this.options.timers.nowMs();
    if (this.service !== null && nowMs >= this.nextQueryMs) {
      this.ups = await readUps(this.service);
      if (this.service.isConnected) this.connectedAtMs = nowMs;
      else if (this.ups.problem !== null && nowMs - this.connectedAtMs > OUTAGE_MS)
        this.nextQueryMs = nowMs + OUTAGE_INTERVAL_MS;
      this.logProblem(this.ups.problem);
      this.trackAlarm(this.ups.alarmReason);
    }
    this.report();
  }

  private report(): void {
    const { line, ups } = this;
    const lineReading = line?.reading;
    const mains = lineReading?.state === 'known' ? lineReading : (ups?.mains ?? lineReading);
    // While the UPS state is unknown, send no alarm reading; the server lets the last one expire.
    const isAlarmStateKnown =
      ups !== null && (ups.alarmReason !== null || ups.mains.state === 'known');
    const alarm = { reason: ups?.alarmReason ?? '', count: this.alarmCount };
    this.options.report([
      ...(mains === undefined ? [] : [toAgentReading('mains', mains)]),
      ...(ups === null ? [] : [toAgentReading('battery', ups.battery)]),
      ...(this.hasAlarmed && isAlarmStateKnown ? [alarmToAgentReading(alarm)] : []),
    ]);
  }

  private trackAlarm(alarmReason: string | null): void {
    this.alarmCount = alarmReason === null ? 0 : this.alarmCount + 1;
    this.hasAlarmed ||= alarmReason !== null;
    if (alarmReason === null || this.alarmCount !== ALARM_CONFIRM_COUNT) return;
    this.options.log.warn(`power failure is imminent: ${alarmReason}`);
    this.options.onPowerFailure(alarmReason);
  }

  /** Logs once when a problem with the UPS service appears, and once when the service recovers. */
  private logProblem(problem: string | null): void {
    const { log, supplies } = this.options;
    if (problem === this.lastProblem) return;
    this.lastProblem = problem;
    const { name = '', host = '', port = 0 } = supplies.ups ?? {};
    const ups = printable(`${name}@${host}:${port}`);
    if (problem === null) log.info(`the UPS ${ups} responds again`);
    else log.warn(`cannot read the UPS ${ups} (picket.ups): ${problem}`);
  }
}
