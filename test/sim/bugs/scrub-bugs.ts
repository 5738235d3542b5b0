/** Bugs in scrubbing and in the online rewrite: see node/storage/replica/scrub/rewrite.ts. */
import type { Bug } from './bug.ts';
import { inScenario } from './narrow.ts';

const IN_TEST = { seedsMax: 0, test: 'unit/storage/replica/scrub.slow' };

export const SCRUB_BUGS: readonly Bug[] = [
  {
    name: 'scrub-reads-the-cache',
    description: 'the scrub reads the page cache instead of the device',
    file: 'storage/replica/scrub/device-reader',
    from: 'this.disk.readDirect(this.path, start, CHUNK_BYTES, done)',
    to: 'done(null, this.disk.readFileSync(this.path).subarray(start, start + CHUNK_BYTES))',
    ...inScenario('all boards rot before a blackout'),
  },
  {
    name: 'scrub-reads-once',
    description: 'one bad read counts as damage',
    file: 'storage/replica/scrub/stored-files',
    from: '(yield* this.read(file)) === null',
    to: 'false',
    ...IN_TEST,
  },
  {
    name: 'scrub-reads-the-tail',
    description: 'the unwritten end of a segment counts as damage',
    file: 'storage/log/journal/segment-writer',
    from: 'end: offset,',
    to: 'end: offset + 1,',
    ...inScenario('intact cards are scrubbed under load'),
  },
  {
    name: 'scrub-blames-recycled-files',
    description: 'a file that is purged during a read counts as damage',
    file: 'storage/replica/scrub/scrubber',
    from: ' || !this.files.includes(file)',
    to: '',
    ...IN_TEST,
  },
  {
    name: 'rewrite-without-the-key',
    description: 'a server rewrites its data without picket.repair',
    file: 'storage/replica/scrub/scrubber',
    from: '!config.repair.isEnabled',
    to: 'false',
    ...inScenario('the standby has damaged data'),
  },
  {
    name: 'rewrite-retires-early',
    description: 'the old files go before the journal names the new snapshot',
    file: 'storage/replica/scrub/rewrite',
    from: "store.log({ type: 'snapshot', zxid, isReset: false }, zxid, done)",
    to: 'done()',
    ...inScenario('all boards rot before a blackout'),
  },
  {
    name: 'rewrite-loses-the-epoch',
    description: 'the new segment lacks the promised epoch',
    file: 'storage/log/journal/journal',
    from: '.roll(this.written.state,',
    to: '.roll({ ...this.written.state, ...(first.startsSegment && { promisedEpoch: 0 }) },',
    ...inScenario('all boards rot before a blackout'),
  },
  {
    name: 'rewrite-loses-the-vote',
    description: 'the new segment lacks the vote',
    file: 'storage/log/journal/journal',
    from: '.roll(this.written.state,',
    to: '.roll({ ...this.written.state, ...(first.startsSegment && { hasVote: false }) },',
    ...inScenario('all boards rot before a blackout'),
  },
  {
    name: 'rewrite-loses-the-members',
    description: 'the new segment lacks the members',
    file: 'storage/log/journal/journal',
    from: '.roll(this.written.state,',
    to: '.roll({ ...this.written.state, ...(first.startsSegment && { members: null }) },',
    ...inScenario('all boards rot before a blackout'),
  },
  {
    name: 'rewrite-loses-proposals',
    description: 'a segment with uncommitted proposals is retired',
    file: 'storage/replica/scrub/rewrite',
    from: 'tree.lastZxid < sealedZxid',
    to: 'false',
    extraPatch: {
      file: 'storage/replica/scrub/rewrite',
      from: 'journal.purge(done, zxid)',
      to: 'journal.purge(done, Infinity)',
    },
    ...IN_TEST,
  },
  {
    name: 'rewrite-not-read-back',
    description: 'the old files go although the new snapshot is damaged',
    file: 'storage/replica/scrub/rewrite',
    from: '(yield* files.findDamage(snapshot)) !== null',
    to: 'false',
    ...IN_TEST,
  },
  {
    name: 'endless-rewrites',
    description: 'a dying card is rewritten again and again',
    file: 'storage/replica/scrub/scrubber',
    from: '>= REPAIRS_MAX',
    to: '>= Infinity',
    ...inScenario('a card keeps rotting'),
  },
];
