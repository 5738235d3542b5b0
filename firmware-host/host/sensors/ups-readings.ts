/** Interprets the mains and battery state that Network UPS Tools reports for a UPS. */
import type { Reading } from '../../../node/common/signals/signal.ts';
import { known, unknown, unsupported } from '../../../node/common/signals/sources/source.ts';
import type { UpsResponse, UpsService } from './ups-service.ts';

export interface UpsReadings {
  readonly mains: Reading;
  readonly battery: Reading;
  /** The reason why a power failure is imminent, or null. */
  readonly alarmReason: string | null;
  /** Why the state is unknown; null if the service responded. */
  readonly problem: string | null;
}

export async function readUps(service: UpsService): Promise<UpsReadings> {
  const status = await service.get('ups.status');
  if (status.kind === 'value') {
    const battery = parseBatteryCharge(await service.get('battery.charge'));
    return { ...parseUpsStatus(status.text), battery, problem: null };
  }
  const problem = describeProblem(status);
  return { mains: unknown(problem), battery: unknown(problem), alarmReason: null, problem };
}

/** Interprets a status such as `OB DISCHRG LB` as NUT's `upsmon` does. */
export function parseUpsStatus(text: string): Pick<UpsReadings, 'mains' | 'alarmReason'> {
  const flags = text.toUpperCase().split(' ');
  // A calibration (CAL) drains the battery on purpose, so treat it as mains present (OL).
  const source = flags.includes('CAL') ? 'OL' : flags.findLast((it) => it === 'OL' || it === 'OB');
  const isNearlyEmpty = source === 'OB' && flags.includes('LB');
  let alarmReason = isNearlyEmpty ? 'mains power is lost, and the UPS is nearly empty' : null;
  if (flags.includes('FSD')) alarmReason ??= 'the UPS service has announced a shutdown';
  if (source === undefined) return { mains: unknown('the UPS does not report it'), alarmReason };
  return { mains: source === 'OB' ? known(0, 'lost') : known(1, 'present'), alarmReason };
}

function parseBatteryCharge(charge: UpsResponse): Reading {
  if (charge.kind === 'error' && charge.errorCode === 'VAR-NOT-SUPPORTED') {
    return unsupported('the UPS does not report its charge');
  }
  if (charge.kind !== 'value') return unknown(describeProblem(charge));
  const percent = /^\d{1,3}(?:\.\d+)?$/.test(charge.text) ? Number(charge.text) : Number.NaN;
  return percent <= 100 ? known(percent, `${Math.round(percent)} %`) : unknown();
}

function describeProblem(response: Exclude<UpsResponse, { kind: 'value' }>): string {
  if (response.kind === 'none') return 'no Network UPS Tools service responds at that address';
  if (response.errorCode === 'UNKNOWN-UPS') return 'the service has no UPS with that name';
  return `the service reports ${response.errorCode}`;
}
