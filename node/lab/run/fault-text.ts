/** Describes faults and repairs for the terminal and the report. */
import { type Fault, sidsOf } from '../boards/faults.ts';
import { capitalised, counted, duration } from '../report/words.ts';

const AND = new Intl.ListFormat('en-GB');

export interface FaultText {
  readonly label: string;
  readonly text: string;
  readonly repair: string;
}

export function faultText(fault: Fault, leader: number | undefined): FaultText {
  const [label, text, repair] = wordsOf(fault, leader);
  return { label, text: capitalised(text), repair: capitalised(repair) };
}

/** Describes the repair of `fault`, noting where a fault in `lasting` still has the same effect. */
export function repairText(fault: Fault, lasting: readonly Fault[]): string {
  if (!('sids' in fault))
    return lasting.every((other) => 'sids' in other)
      ? faultText(fault, undefined).repair
      : 'One network cut is repaired, but another is still active';
  const isStop = fault.kind === 'stop' || fault.kind === 'kill';
  const kinds: readonly Fault['kind'][] = isStop ? ['stop', 'kill', 'power'] : [fault.kind];
  const struck = lasting.filter(({ kind }) => kinds.includes(kind)).flatMap(sidsOf);
  const kept = fault.sids.filter((sid) => struck.includes(sid));
  const sids = fault.sids.filter((sid) => !struck.includes(sid));
  const parts: string[] = [];
  if (sids.length > 0) parts.push(faultText({ ...fault, sids }, undefined).repair);
  if (kept.length > 0)
    parts.push(`one fault on ${boardsText(kept)} is repaired, but another is still active`);
  return capitalised(parts.join('; '));
}

export function boardsText(sids: readonly number[], leader?: number): string {
  const names = sids.map((sid) => (sid === leader ? `${sid} (the leader)` : `${sid}`));
  return `${sids.length === 1 ? 'board' : 'boards'} ${AND.format(names)}`;
}

function wordsOf(
  fault: Fault,
  leader: number | undefined,
): [label: string, text: string, repair: string] {
  const sids = sidsOf(fault);
  const [who, them] = [boardsText(sids, leader), boardsText(sids)];
  const [is, s] = sids.length === 1 ? ['is', ''] : ['are', 's'];
  const part = (noun: string, boards: string): string =>
    `the ${noun}${s} ${noun === 'server' ? 'on' : 'of'} ${boards} ${is}`;
  switch (fault.kind) {
    case 'power':
      return ['no power', `${who} ${is} unplugged`, `${them} ${is} plugged in again`];
    case 'cable':
      return [
        'no cable',
        `${part('network cable', who)} pulled`,
        `${part('network cable', them)} reconnected`,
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
      return ['killed', `${part('server', who)} killed`, `${part('server', them)} started again`];
    case 'hang':
      return ['frozen', `${part('server', who)} frozen`, `${part('server', them)} resumed`];
    case 'stop': {
      const { program, servers } = fault.change ?? {};
      const [label, version] =
        program === 'other' ? ['rollback', 'the other'] : ['upgrade', 'this'];
      const how = program
        ? `with ${version} version of Picket`
        : servers
          ? 'with the correct server list'
          : 'again';
      return [
        program ? label : 'stopped',
        `${part('server', who)} stopped gracefully`,
        `${part('server', them)} started ${how}`,
      ];
    }
    case 'heat':
      return [
        `${fault.celsius} °C`,
        `${who} ${is} heated to ${fault.celsius} °C`,
        `${them} ${is} cool again`,
      ];
    case 'clock':
      return [
        'wrong clock',
        `${part('clock', who)} set ${fault.byMs < 0 ? 'back' : 'forward'} ` +
          `by ${jumpText(Math.abs(fault.byMs))}`,
        `${part('clock', them)} corrected`,
      ];
    case 'readOnlyCard':
      return [
        'read-only card',
        `${part('SD card', who)} made read-only`,
        `${part('SD card', them)} repaired`,
      ];
    case 'slowCard':
      return [
        'slow card',
        `${part('SD card', who)} slowed by ${duration(fault.delayMs)} per flush`,
        `${part('SD card', them)} back to normal speed`,
      ];
    case 'forgetfulCard':
      return [
        'forgetful card',
        `${part('SD card', who)} acknowledging writes without storing them`,
        `${part('SD card', them)} storing writes again`,
      ];
  }
}

function splitText(sides: readonly string[]): string {
  if (sides.length === 2) return `the network splits: ${sides.join(' cannot reach ')}`;
  return `the network splits into ${sides.length} parts: ${sides.join('; ')}`;
}

function jumpText(ms: number): string {
  const units = [
    ['day', 86_400_000],
    ['hour', 3_600_000],
    ['minute', 60_000],
  ] as const;
  const unit = units.find(([, unitMs]) => ms % unitMs === 0);
  return unit === undefined ? duration(ms) : counted(ms / unit[1], unit[0]);
}
