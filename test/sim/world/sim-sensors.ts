/** The sensors of a simulated board, evaluated by the real fault policy. */
import { parseUpsStatus } from '../../../firmware-host/host/sensors/ups-readings.ts';
import { parseBoardModel } from '../../../node/common/signals/board-model.ts';
import { FaultPolicy } from '../../../node/common/signals/fault-policy.ts';
import { DEFAULT_FAULT_RULES } from '../../../node/common/signals/fault-rules.ts';
import type { PolicyOptions } from '../../../node/common/signals/fault-table.ts';
import type { BoardState, SignalName } from '../../../node/common/signals/signal.ts';
import { unknown } from '../../../node/common/signals/sources/source.ts';
import { FakeBoardSource } from '../../helpers/boards/fake-board.ts';
import type { VirtualTime } from '../../helpers/sim/virtual-time.ts';

export const ROOM_CELSIUS = 50;

const PI_4: PolicyOptions = {
  model: parseBoardModel('Raspberry Pi 4 Model B Rev 1.4'),
  rules: DEFAULT_FAULT_RULES,
  trips: { critical: { zone: 'cpu-thermal', celsius: 110 } },
};

export class SimSensors extends FakeBoardSource {
  celsius = ROOM_CELSIUS;
  isVoltageLow = false;
  /** The UPS status in Network UPS Tools format; null if there is no UPS. */
  ups: { readonly status: string; readonly percent: number } | null = null;
  /** The temperature sensor does not respond. */
  isHeatUnknown = false;
  /** Applies from the next start of the server. */
  policyOptions = PI_4;
  private alarms = 0;
  private readonly time: VirtualTime;
  private policy = new FaultPolicy(PI_4);

  constructor(time: VirtualTime) {
    super();
    this.time = time;
  }

  /** A new process has no earlier readings. */
  processStarted(): void {
    this.policy = new FaultPolicy(this.policyOptions);
  }

  restoreMains(): void {
    if (this.ups !== null) this.ups = { ...this.ups, status: 'OL CHRG' };
  }

  override resume(signal: SignalName, reason: string): void {
    this.policy.resume(signal, reason, this.time.nowMs);
  }

  /** Reads the sensors immediately, as a real server does once before it starts. */
  override get isClear(): boolean {
    return this.read().critical === undefined;
  }

  override async poll(): Promise<BoardState> {
    return this.read();
  }

  /** Includes findings that a test has set. */
  private read(): BoardState {
    const { ups, readings, policy, time } = this;
    this.setReading('heat', this.celsius, `${this.celsius} °C`);
    if (this.isHeatUnknown) readings.set('heat', unknown());
    this.setReading('voltage', this.isVoltageLow ? 1 : 0);
    let reason: string | null = null;
    if (ups !== null) {
      const { mains, alarmReason } = parseUpsStatus(ups.status);
      readings.set('mains', mains);
      this.setReading('battery', ups.percent, `${ups.percent} %`);
      reason = alarmReason;
    }
    this.alarms = reason === null ? 0 : this.alarms + 1;
    const alarm = reason === null ? undefined : { reason, count: this.alarms };
    const findings = [...this.findings, ...policy.evaluate(time.nowMs, readings, alarm)];
    return {
      readings: new Map(readings),
      findings,
      critical: policy.findCriticalFault(time.nowMs),
    };
  }
}
