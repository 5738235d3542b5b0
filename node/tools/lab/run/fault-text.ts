/** Describes faults and repairs for the terminal and the report. */

import { pluralize } from '../../../core/quantities.ts';
import { type Fault, sidsOf } from '../boards/faults.ts';
import { capitalize, formatElapsed } from '../report/format.ts';

const LIST_FORMAT = new Intl.ListFormat('en-GB');

export interface FaultText {
  readonly label: string;
  readonly text: string;
  readonly repair: string;
}

export function faultText(fault: Fault, leader: number | undefined): FaultText {
  const [label, text, repair] = describeFault(fault, leader);
  return { label, text: capitalize(text), repair: capitalize(repair) };
}

/** Describes the repair of `fault`, and notes if a similar fault in `activeFaults` remains. */
export function repairText(fault: Fault, activeFaults: readonly Fault[]): string {
  if (!('sids' in fault))
    return activeFaults.every((other) => 'sids' in other)
      ? faultText(fault, undefined).repair
      : 'One network cut is repaired, but another is still active';
  const isStop = ['stop', 'kill', 'damage'].includes(fault.kind);
  const kinds: readonly Fault['kind'][] = isStop ? ['stop', 'kill', 'power'] : [fault.kind];
  const affected = activeFaults.filter(({ kind }) => kinds.includes(kind)).flatMap(sidsOf);
  const stillFaulted = fault.sids.filter((sid) => affected.includes(sid));
  const sids = fault.sids.filter((sid) => !affected.includes(sid));
  const parts: string[] = [];
  if (sids.length > 0) parts.push(faultText({ ...fault, sids }, undefined).repair);
  if (stillFaulted.length > 0)
    parts.push(`one fault on ${boardsText(stillFaulted)} is repaired, but another is still active`);
  return capitalize(parts.join('; '));
}

export function boardsText(sids: readonly number[], leader?: number): string {
  const names = sids.map((sid) => (sid === leader ? `${sid} (the leader)` : `${sid}`));
  return `${sids.length === 1 ? 'board' : 'boards'} ${LIST_FORMAT.format(names)}`;
}

function describeFault(
  fault: Fault,
  leader: number | undefined,
): [label: string, text: string, repair: string] {
  const sids = sidsOf(fault);
  const [subject, subjectWithoutRole] = [boardsText(sids, leader), boardsText(sids)];
  const [verb, pluralSuffix] = sids.length === 1 ? ['is', ''] : ['are', 's'];
  const part = (noun: string, boards: string): string =>
    `the ${noun}${pluralSuffix} ${noun === 'server' ? 'on' : 'of'} ${boards} ${verb}`;
  switch (fault.kind) {
    case 'power':
      return [
        'no power',
        `${subject} ${verb} unplugged`,
        `${subjectWithoutRole} ${verb} plugged in again`,
      ];
    case 'cable':
      return [
        'no cable',
        `${part('network cable', subject)} pulled`,
        `${part('network cable', subjectWithoutRole)} reconnected`,
      ];
    case 'oneWay':
      return [
        'one-way cut',
        `messages from ${boardsText(fault.from, leader)} ` +
          `to ${boardsText(fault.to, leader)} are dropped`,
        `messages from ${boardsText(fault.from)} are delivered again`,
      ];
    case 'partition':
      return [
        fault.groups.length === 2 ? `cut from ${boardsText(fault.groups[1] ?? [])}` : 'cut off',
        splitText(fault.groups.map((group) => boardsText(group, leader))),
        'the network partition is repaired',
      ];
    case 'kill':
      return [
        'killed',
        `${part('server', subject)} killed`,
        `${part('server', subjectWithoutRole)} started again`,
      ];
    case 'hang':
      return [
        'frozen',
        `${part('server', subject)} frozen`,
        `${part('server', subjectWithoutRole)} resumed`,
      ];
    case 'stop': {
      const { program, servers } = fault.change ?? {};
      const [label, version] =
        program === 'other' ? ['rollback', 'the other'] : ['upgrade', 'this'];
      const restartText = program
        ? `with ${version} version of Picket`
        : servers
          ? 'with the correct server list'
          : 'again';
      return [
        program ? label : 'stopped',
        `${part('server', subject)} stopped gracefully`,
        `${part('server', subjectWithoutRole)} started ${restartText}`,
      ];
    }
    case 'heat':
      return [
        `${fault.celsius} °C`,
        `${subject} ${verb} heated to ${fault.celsius} °C`,
        `${subjectWithoutRole} ${verb} cool again`,
      ];
    case 'clock':
      return [
        'wrong clock',
        `${part('clock', subject)} set ${fault.byMs < 0 ? 'back' : 'forward'} ` +
          `by ${formatClockJump(Math.abs(fault.byMs))}`,
        `${part('clock', subjectWithoutRole)} corrected`,
      ];
    case 'readOnlyCard':
      return [
        'read-only card',
        `${part('SD card', subject)} made read-only`,
        `${part('SD card', subjectWithoutRole)} repaired`,
      ];
    case 'damage':
      return [
        'damaged data',
        `${part('server', subject)} killed, and a bit in the journal is flipped`,
        `${part('server', subjectWithoutRole)} started with damaged data`,
      ];
    case 'slowCard':
      return [
        'slow card',
        `${part('SD card', subject)} slowed by ${formatElapsed(fault.delayMs)} per flush`,
        `${part('SD card', subjectWithoutRole)} back to normal speed`,
      ];
    case 'cardRate':
      return [
        'slow card',
        `${part('SD card', subject)} limited to ${fault.bytesPerSecond / 1e6} MB/s`,
        `${part('SD card', subjectWithoutRole)} no longer limited`,
      ];
    case 'busyCard':
      return [
        'busy card',
        `${part('SD card', subject)} too busy to complete a flush`,
        `${part('SD card', subjectWithoutRole)} no longer busy`,
      ];
    case 'linkRate':
      return [
        'slow link',
        `${part('link', subject)} limited to ${fault.bytesPerSecond / 125_000} Mbit/s`,
        `${part('link', subjectWithoutRole)} no longer limited`,
      ];
    case 'jitter':
      return [
        'jitter',
        `${part('link', subject)} delayed at random, ` +
          `by a median of ${formatElapsed(fault.medianMs)}`,
        `${part('link', subjectWithoutRole)} no longer delayed`,
      ];
    case 'forgetfulCard':
      return [
        'forgetful card',
        `${part('SD card', subject)} acknowledging writes without storing them`,
        `${part('SD card', subjectWithoutRole)} storing writes again`,
      ];
  }
}

function splitText(sides: readonly string[]): string {
  if (sides.length === 2) return `the network splits: ${sides.join(' cannot reach ')}`;
  return `the network splits into ${sides.length} parts: ${sides.join('; ')}`;
}

function formatClockJump(ms: number): string {
  const units = [
    ['day', 86_400_000],
    ['hour', 3_600_000],
    ['minute', 60_000],
  ] as const;
  const unit = units.find(([, unitMs]) => ms % unitMs === 0);
  return unit === undefined ? formatElapsed(ms) : pluralize(ms / unit[1], unit[0]);
}
