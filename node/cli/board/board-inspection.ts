/** Polls the board once and builds the report of `picket board`. */
import { readUps } from '../../../firmware-host/host/senses/ups-readings.ts';
import { UpsService } from '../../../firmware-host/host/senses/ups-service.ts';
import { BoardSensors } from '../../../firmware-host/signals/board.ts';
import type { FaultRules } from '../../../firmware-host/signals/fault-rules.ts';
import { blockDeviceOf } from '../../../firmware-host/signals/flash-device.ts';
import type { Finding, Reading, SignalName } from '../../../firmware-host/signals/signal.ts';
import { isReadOnly } from '../../../firmware-host/signals/sources/file-system.ts';
import {
  alarmToAgentReading,
  HostReadings,
  toAgentReading,
} from '../../../firmware-host/signals/sources/host-readings.ts';
import type { RunProgram } from '../../../firmware-host/signals/sources/vcgencmd.ts';
import type { SupplyConfig } from '../../config/peer-config.ts';
import type { BoardFacts } from '../../core/boards/board-facts.ts';
import type { Health } from '../../core/boards/board-report.ts';
import { systemClock } from '../../net/system-clock.ts';
import { type Fault, faultsOfBoard } from '../../runtime/board/fault-memory.ts';
import { deviceOf } from './device-of.ts';
import { policyLines } from './policy-lines.ts';

export interface BoardInspection {
  /** `failed` means that no server can run on this board. */
  readonly health: Health;
  readonly model: string;
  /** Signals trigger actions only on known board models. */
  readonly isKnown: boolean;
  readonly facts: BoardFacts;
  /** The journal's disk, such as `mmcblk0`; null if unknown. */
  readonly medium: string | null;
  /** A server cannot write to that disk. */
  readonly isReadOnly: boolean;
  readonly signals: Readonly<Partial<Record<SignalName, Reading>>>;
  /** The signals that are bad now, and the actions if they stay bad. */
  readonly findings: readonly BoardFinding[];
  /** The faults for which this board's servers have halted since boot. */
  readonly lastFaults: readonly Fault[];
  readonly policy: readonly string[];
}

export interface BoardFinding extends Omit<Finding, 'sinceMs' | 'endsInMs'> {
  /** False for a signal that a server receives only from a host agent. */
  readonly isActedOn: boolean;
}

export interface InspectionOptions {
  readonly rules: FaultRules;
  /** The journal directory, which need not exist yet. */
  readonly directory: string;
  readonly run?: RunProgram;
  readonly readFacts?: () => Promise<BoardFacts>;
  readonly supplies?: SupplyConfig;
  /** The directory that contains the board's `sys` and `proc`. */
  readonly root?: string;
  /** The device number of the directory's file system. */
  readonly device?: number;
}

export async function inspectBoard(options: InspectionOptions): Promise<BoardInspection> {
  const { rules, directory, run, readFacts, supplies, root = '/' } = options;
  const { device = deviceOf(directory) } = options;
  const timers = systemClock;
  const base = { rules, timers, root, device };
  const host = await queryUps(supplies);
  const board = await BoardSensors.open({ ...base, host, ...(run ? { run } : {}) });
  const { watched } = await BoardSensors.open(base);
  const { readings } = await board.poll();
  const findings = board.policy.wouldFind(timers.nowMs(), readings);
  const medium = blockDeviceOf(root, device);
  const isDiskReadOnly = medium !== null && (await isReadOnly(root, medium)) === true;
  const { model } = board;
  const lastFaults = faultsOfBoard();
  const hasCardFailed = lastFaults.some(({ cause }) => cause === 'card');
  return {
    health: isDiskReadOnly || hasCardFailed ? 'failed' : healthOf(findings),
    model: model.name,
    isKnown: model.isKnown,
    facts: (await readFacts?.()) ?? {},
    medium: board.medium,
    isReadOnly: isDiskReadOnly,
    signals: Object.fromEntries(readings),
    findings: findings.map(({ sinceMs: _now, ...finding }) => {
      return { ...finding, isActedOn: watched.has(finding.signal) };
    }),
    lastFaults,
    policy: await policyLines({ rules, root, device, ...(supplies ? { supplies } : {}) }),
  };
}

/** Queries the service in `picket.ups`. The GPIO line is exclusive to the host agent. */
async function queryUps(supplies: SupplyConfig | undefined): Promise<HostReadings> {
  const host = new HostReadings(systemClock);
  if (supplies?.ups === undefined) return host;
  const service = new UpsService(supplies.ups, systemClock);
  const { mains, battery, alarmReason: end } = await readUps(service);
  service.close();
  host.take([toAgentReading('mains', mains), toAgentReading('battery', battery)]);
  if (end !== null) host.take([alarmToAgentReading({ reason: end, count: 1 })]);
  return host;
}

function healthOf(findings: readonly Finding[]): Health {
  if (findings.some(({ action }) => action === 'halt')) return 'failed';
  return findings.some(({ action }) => action === 'degrade') ? 'degraded' : 'sound';
}
