/**
 * Bad records that Picket handles differently from ZooKeeper, with reasons. No client library
 * sends them.
 */
import { isZooKeeper39 } from '../../helpers/apache/versions.ts';
import type { BadRecord } from '../../helpers/clients/bad-records.ts';

export interface Difference {
  readonly reason: string;
  /** True if this difference explains the two outcomes. */
  explains(record: BadRecord, apache: string, picket: string): boolean;
}

const isVector = (place: string): boolean => / (acl|\w+Watches)$/.test(place);
const isNegative = (what: string): boolean => what === 'of -2' || what === 'of -2^31';

export const DIFFERENCES: readonly Difference[] = [
  {
    reason: 'ZooKeeper treats any negative list length as empty; Picket accepts only -1 (null)',
    explains: ({ place, what }, apache, picket) =>
      isVector(place) && isNegative(what) && apache !== '-5' && picket === '-5',
  },
  {
    reason: 'ZooKeeper fails on a null list of watches; Picket treats it as empty',
    explains: ({ place, what }, apache, picket) =>
      isVector(place) && what === 'null' && apache === '-5' && picket === '0',
  },
  {
    reason: 'ZooKeeper treats null as a valid path',
    explains: ({ place, what }, apache, picket) =>
      /^(sync|removeWatches|checkWatches) path$/.test(place) &&
      what === 'null' &&
      ['0', '-121'].includes(apache) &&
      picket === '-5',
  },
  isZooKeeper39
    ? {
        reason:
          '3.9 cannot decode a multi with an unknown create mode; Picket fails that operation',
        explains: ({ place }, apache, picket) =>
          place === 'multi of create flags' && apache === '-5' && picket === '0',
      }
    : {
        reason: '3.8 walks up to the root, which fails for a path without a leading slash',
        explains: ({ place, what }, apache, picket) =>
          place === 'checkWatches path' && what === '"t"' && apache === '-5' && picket === '-121',
      },
  {
    reason:
      'check outside a multi (13), deleteContainer (20) and createSession (-10) are internal ' +
      'requests, which ZooKeeper accepts from any client',
    explains: ({ place, what }, _apache, picket) =>
      place === 'unknown op codes' &&
      ['13', '20', '-10'].includes(what) &&
      picket === '-6 and closed',
  },
];

/**
 * Records that are not sent to ZooKeeper: it never answers a null scheme, and can never close a
 * connection with a watch on the null path.
 */
export function isSkipped({ place, what }: BadRecord): boolean {
  return what === 'null' && (place === 'auth scheme' || place === 'addWatch path');
}
