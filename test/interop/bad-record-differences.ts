/**
 * Where Picket answers a bad record unlike ZooKeeper 3.8, each with its reason. No client library
 * sends any of these.
 */
import type { BadRecord } from '../helpers/clients/bad-records.ts';

export interface Difference {
  readonly reason: string;
  /** True when this is why the two outcomes are unlike. */
  explains(record: BadRecord, apache: string, picket: string): boolean;
}

const isVector = (place: string): boolean => / (acl|\w+Watches)$/.test(place);
const isNegative = (what: string): boolean => what === 'of -2' || what === 'of -2^31';

export const DIFFERENCES: readonly Difference[] = [
  {
    reason: 'to ZooKeeper a list of less than nothing is an empty one; only -1, null, is here',
    explains: ({ place, what }, apache, picket) =>
      isVector(place) && isNegative(what) && apache !== '-5' && picket === '-5',
  },
  {
    reason: 'ZooKeeper trips over a list of watches that is null; it is an empty one',
    explains: ({ place, what }, apache, picket) =>
      isVector(place) && what === 'null' && apache === '-5' && picket === '0',
  },
  {
    reason: 'to ZooKeeper null is one more path, which can be asked for',
    explains: ({ place, what }, apache, picket) =>
      /^(sync|removeWatches) path$/.test(place) &&
      what === 'null' &&
      ['0', '-121'].includes(apache) &&
      picket === '-5',
  },
  {
    reason: '3.8 climbs from a path to the root, and never comes there without a slash in front',
    explains: ({ place, what }, apache, picket) =>
      place === 'checkWatches path' && what === '"t"' && apache === '-5' && picket === '-121',
  },
  {
    reason:
      'check alone (13) is a write to 3.8 and unknown to 3.9; deleteContainer (20) and' +
      ' createSession (-10) are requests of the server itself, which 3.8 takes from anybody',
    explains: ({ place, what }, _apache, picket) =>
      place === 'unknown op codes' &&
      ['13', '20', '-10'].includes(what) &&
      picket === '-6 and closed',
  },
];

/**
 * Not asked of ZooKeeper: a null scheme is never answered, and a connection that has a watch on the
 * null path can never be closed.
 */
export function isNotAsked({ place, what }: BadRecord): boolean {
  return what === 'null' && (place === 'auth scheme' || place === 'addWatch path');
}
