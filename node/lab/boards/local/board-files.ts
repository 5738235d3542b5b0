/** Where the files of a board stand in the folder of its run. */
import path from 'node:path';

export interface BoardFiles {
  readonly dir: string;
  readonly config: string;
  readonly log: string;
  /** The cluster key, which all boards share. */
  readonly key: string;
  /** A virtual board's `image` is mounted on `card`. */
  readonly image: string;
  readonly card: string;
  readonly dataDir: string;
  /** What a forgetful card really holds. */
  readonly keptData: string;
  /** Exists while the card is slow. */
  readonly slowMark: string;
  /** The board's `/run`, lost with its power. */
  readonly memory: string;
  /** Holds the board's `/sys`. */
  readonly sensors: string;
}

export function boardFiles(runDir: string, sid: number): BoardFiles {
  const dir = path.join(runDir, `b${sid}`);
  return {
    dir,
    config: path.join(dir, 'zoo.cfg'),
    log: path.join(dir, 'peer.log'),
    key: path.join(runDir, 'key'),
    image: path.join(dir, 'card.img'),
    card: path.join(dir, 'card'),
    dataDir: path.join(dir, 'card', 'data'),
    keptData: path.join(dir, 'kept'),
    slowMark: path.join(dir, 'slow'),
    memory: path.join(dir, 'run'),
    sensors: path.join(dir, 'sensors'),
  };
}
