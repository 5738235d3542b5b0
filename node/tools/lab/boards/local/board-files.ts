/** The paths of a board's files in the run directory. */
import path from 'node:path';

export interface BoardFiles {
  readonly dir: string;
  readonly config: string;
  readonly log: string;
  /** The cluster key, which all boards share. */
  readonly key: string;
  /** The super user's login, needed to reconfigure. It exists only if the layout has spares. */
  readonly login: string;
  /** A virtual board's disk image. It is mounted on `card`, the directory that is its SD card. */
  readonly image: string;
  readonly card: string;
  readonly dataDir: string;
  /** The data that really reached the disk during a `forgetfulCard` fault. */
  readonly persistedDataDir: string;
  /** With `Layout.hasTimedCards`, the view of `image` that is mounted in its place. */
  readonly timedImage: string;
  /** While the card is slow, its speed is in one of these: for the server, or for `timedImage`. */
  readonly preloadSpeed: string;
  readonly imageSpeed: string;
  /** The board's `/run`, cleared by a power cut. */
  readonly runtimeDir: string;
  /** The root of the board's fake `/sys`. */
  readonly sensors: string;
}

export function boardFiles(runDir: string, sid: number): BoardFiles {
  const dir = path.join(runDir, `b${sid}`);
  return {
    dir,
    config: path.join(dir, 'zoo.cfg'),
    log: path.join(dir, 'peer.log'),
    key: path.join(runDir, 'key'),
    login: path.join(runDir, 'login'),
    image: path.join(dir, 'card.img'),
    card: path.join(dir, 'card'),
    dataDir: path.join(dir, 'card', 'data'),
    persistedDataDir: path.join(dir, 'kept'),
    timedImage: path.join(dir, 'timed.img'),
    preloadSpeed: path.join(dir, 'preload-speed'),
    imageSpeed: path.join(dir, 'image-speed'),
    runtimeDir: path.join(dir, 'run'),
    sensors: path.join(dir, 'sensors'),
  };
}
