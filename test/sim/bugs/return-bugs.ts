/** Bugs in what a client finds when it comes back: its watches, and answers to its own requests. */
import type { Bug } from './bug.ts';
import { changing, moving } from './narrow.ts';

export const RETURN_BUGS: readonly Bug[] = [
  {
    name: 'change-while-away-not-told',
    what: 'a watch that is set again waits for the next change, whatever its client has missed',
    file: 'core/tree/watches/watches',
    from: 'node.mzxid > relativeZxid',
    to: 'false',
    narrow: moving,
    seedsMax: 30,
  },
  {
    name: 'children-while-away-not-told',
    what: 'watches on children that are set again go by the znode and not by its children',
    file: 'core/tree/watches/watches',
    from: 'node.pzxid > relativeZxid',
    to: 'node.mzxid > relativeZxid',
    narrow: moving,
    seedsMax: 30,
  },
  {
    name: 'watch-set-again-told-twice',
    what: 'what a client has seen already is told once more',
    file: 'core/tree/watches/watches',
    from: 'node.mzxid > relativeZxid',
    to: 'node.mzxid >= relativeZxid',
    narrow: moving,
    seedsMax: 60,
  },
  {
    name: 'answer-of-the-last-connection',
    what: 'the first write on a new connection is answered with what one of the last has done',
    file: 'sessions/limits/admission',
    from: 'this.inFlight.orphan(session.id, writes);',
    to: 'for (const { bytes } of writes) this.inFlight.done(bytes);',
    test: 'unit/sessions/election-pause',
    seedsMax: 0,
  },
  {
    name: 'doubtful-xids-believed',
    what: 'after a change of leader a write counts as done because one of the same number was',
    file: 'sessions/limits/admission',
    from: 'if (this.inFlight.isOrphan(session.id, cxid))',
    to: 'if (false)',
    test: 'unit/sessions/admission',
    seedsMax: 0,
  },
  {
    name: 'write-found-and-asked-for-again',
    what: 'writes that the new leader has committed are sent to it all the same',
    file: 'sessions/client-service',
    from: 'if (isAwaited)\n            session.complete(header.cxid, header.zxid, result);',
    to:
      'if (isAwaited && !(this.pause.isOn && header.cxid % 4 === 0))\n            ' +
      'session.complete(header.cxid, header.zxid, result); else if (isAwaited) {}',
    narrow: changing,
    seedsMax: 40,
  },
];
