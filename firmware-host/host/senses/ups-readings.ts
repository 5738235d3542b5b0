/** What a UPS at a service of Network UPS Tools says of the mains and of its battery. */
import type { Reading } from '../../signals/signal.ts';
import { known, unknown, unsupported } from '../../signals/sources/source.ts';
import type { UpsAnswer, UpsService } from './ups-service.ts';

export interface UpsReadings {
  readonly mains: Reading;
  readonly battery: Reading;
  /** The power is about to go, and why; null while it is not. */
  readonly end: string | null;
  /** Why nothing is known; null when the service has answered. */
  readonly problem: string | null;
}

export async function readUps(service: UpsService): Promise<UpsReadings> {
  const status = await service.ask('ups.status');
  if (status.kind === 'value') {
    const battery = batteryOf(await service.ask('battery.charge'));
    return { ...statusOf(status.text), battery, problem: null };
  }
  const problem = problemIn(status);
  return { mains: unknown(problem), battery: unknown(problem), end: null, problem };
}

/** Reads a status such as `OB DISCHRG LB` as NUT's `upsmon` does. */
export function statusOf(text: string): Pick<UpsReadings, 'mains' | 'end'> {
  const words = text.toUpperCase().split(' ');
  // A calibration runs the battery down on purpose, with the mains present.
  const source = words.includes('CAL') ? 'OL' : words.findLast((it) => it === 'OL' || it === 'OB');
  const isNearlyEmpty = source === 'OB' && words.includes('LB');
  let end = isNearlyEmpty ? 'the mains are lost, and the UPS is nearly empty' : null;
  if (words.includes('FSD')) end ??= 'the service of the UPS has announced a shutdown';
  if (source === undefined) return { mains: unknown('the UPS does not say it'), end };
  return { mains: source === 'OB' ? known(0, 'lost') : known(1, 'there'), end };
}

function batteryOf(charge: UpsAnswer): Reading {
  if (charge.kind === 'error' && charge.word === 'VAR-NOT-SUPPORTED') {
    return unsupported('the UPS does not say what it has left');
  }
  if (charge.kind !== 'value') return unknown(problemIn(charge));
  const percent = /^\d{1,3}(?:\.\d+)?$/.test(charge.text) ? Number(charge.text) : Number.NaN;
  return percent <= 100 ? known(percent, `${Math.round(percent)} %`) : unknown();
}

function problemIn(answer: Exclude<UpsAnswer, { kind: 'value' }>): string {
  if (answer.kind === 'none') return 'no service of Network UPS Tools answers there';
  if (answer.word === 'UNKNOWN-UPS') return 'the service knows no UPS of that name';
  return `the service says ${answer.word}`;
}
