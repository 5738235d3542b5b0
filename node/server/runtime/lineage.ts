/**
 * The configurations from which the committed one descends, kept in the file `lineage`. Versions
 * cannot show that: two copies of an ensemble count the same zxids, and `picket members --forget`
 * raises the version without a quorum.
 *
 * A serving server appends each configuration that its leader proposes, and a server that has
 * missed some takes the list from a peer. A lost or damaged file only shortens the lineage, so the
 * servers then report what they could otherwise have stopped.
 */
import { createHash } from 'node:crypto';
import path from 'node:path';
import {
  type Ancestry,
  decodeAncestry,
  FINGERPRINTS_MAX,
  SOLE_VOTERS_MAX,
  type SoleVoter,
} from '../../common/jute/ensemble-report.ts';
import {
  type Configuration,
  formatMembership,
  isReconfiguration,
} from '../../core/zab/membership/configuration.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';
import { voterListOf } from '../../core/zab/voter-list.ts';
import type { Disk } from '../../storage/log/disk.ts';
import { LINEAGE_FILE_NAME } from '../../storage/log/layout.ts';
import { formatStateFile, readStateLines, StateFile } from '../../storage/replica/state-file.ts';

export interface LineageOptions {
  readonly disk: Disk;
  readonly dataDir: string;
  readonly zab: Pick<ZabPeer, 'configurations' | 'ensembleId' | 'isServing' | 'members'>;
  readonly onStorageFailed: (error: Error) => void;
}

const HEADING = '# The former configurations of this ensemble, as fingerprints.';

export class Lineage {
  private readonly options: LineageOptions;
  private file: StateFile | null = null;
  /** It may end with a configuration that is not committed yet. */
  private stored: Ancestry;

  constructor(options: LineageOptions) {
    this.options = options;
    this.stored = readAncestry(options) ?? { fingerprints: [], soleVoters: [] };
  }

  /** The fingerprint of the committed configuration. */
  get own(): string {
    return this.fingerprintOf(this.options.zab.configurations?.committed);
  }

  /** It ends with `own`. */
  get ancestry(): Ancestry {
    const { own, stored } = this;
    const index = stored.fingerprints.indexOf(own);
    if (index === -1) return { fingerprints: [own], soleVoters: [] };
    return { ...stored, fingerprints: stored.fingerprints.slice(0, index + 1) };
  }

  /** Whether both sides have reconfigured, in different ways, since a common configuration. */
  isForkOf({ fingerprints: theirs }: Ancestry): boolean {
    const ours = this.ancestry.fingerprints;
    // A full list may have gaps.
    if (Math.max(ours.length, theirs.length) >= FINGERPRINTS_MAX) return false;
    const isLinear = theirs.includes(this.own) || ours.includes(theirs.at(-1) ?? '');
    return !isLinear && ours.some((it) => theirs.includes(it));
  }

  /** Records a proposed configuration. That is early enough for a commit after a power cut. */
  extend(): void {
    const { configurations, isServing } = this.options.zab;
    if (!isServing || !configurations?.pending) return;
    const { committed, pending } = configurations;
    const { fingerprints, soleVoters } = this.ancestry;
    const next = [...fingerprints, this.fingerprintOf(pending)];
    if (next.length > FINGERPRINTS_MAX) next.splice(findLeastDangerous(next), 1);
    this.store({ fingerprints: next, soleVoters: withSoleVoter(soleVoters, committed) });
  }

  /** Takes over an authenticated peer's ancestors of this server's configuration. */
  merge({ fingerprints, soleVoters }: Ancestry): void {
    const count = fingerprints.indexOf(this.own) + 1;
    if (count <= this.ancestry.fingerprints.length) return;
    this.store({ fingerprints: fingerprints.slice(0, count), soleVoters });
    this.extend();
  }

  close(): void {
    this.file?.close();
  }

  /** The first digit is the number of voters. */
  private fingerprintOf(configuration: Configuration | undefined): string {
    const { ensembleId, members } = this.options.zab;
    const voters = configuration ? voterListOf(configuration.verifier) : members.own;
    // Before the first reconfiguration, each server has its own spelling of the lines.
    const isAgreed = configuration && isReconfiguration(configuration.configVersion);
    const text = `${ensembleId?.id} ${isAgreed ? formatMembership(configuration) : voters}`;
    const count = Math.min(9, voters.split(/[:|]/).length);
    return `${count}${createHash('sha256').update(text).digest('hex').slice(0, 11)}`;
  }

  private store(ancestry: Ancestry): void {
    const { disk, dataDir, onStorageFailed } = this.options;
    const json = JSON.stringify(ancestry);
    if (json === JSON.stringify(this.stored)) return;
    this.stored = ancestry;
    const file = path.join(dataDir, LINEAGE_FILE_NAME);
    this.file ??= new StateFile(disk, file, () => undefined, onStorageFailed);
    this.file.store(formatStateFile(HEADING, [json]), 0);
  }
}

function readAncestry({ disk, dataDir }: LineageOptions): Ancestry | null {
  try {
    const [json = 'null'] = readStateLines(disk, dataDir, LINEAGE_FILE_NAME) ?? [];
    return decodeAncestry(JSON.parse(json));
  } catch {
    // A start does not need the file.
    return null;
  }
}

/** The oldest of those with the most voters, because they need the most old cards for a quorum. */
function findLeastDangerous(fingerprints: readonly string[]): number {
  const counts = fingerprints.slice(0, -2).map((it) => Number(it[0]));
  return counts.indexOf(Math.max(...counts));
}

function withSoleVoter(known: readonly SoleVoter[], { servers }: Configuration): SoleVoter[] {
  const [voter, second] = servers.filter(({ role }) => role === 'participant');
  if (voter === undefined || second !== undefined) return [...known];
  const { sid, host, electionPort: port } = voter;
  const others = known.filter((it) => it.sid !== sid || it.host !== host || it.port !== port);
  return [...others, { sid, host, port }].slice(-SOLE_VOTERS_MAX);
}
