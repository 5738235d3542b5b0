/**
 * Pinned third-party software from package registries. It is downloaded by their own clients, such
 * as `mvn` and `pip`, so the user's mirrors and proxies apply, and cached in
 * `$XDG_CACHE_HOME/picket-tests`.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

const { XDG_CACHE_HOME, MAVEN_OPTS = '' } = process.env;
export const CACHE_DIR = path.join(
  XDG_CACHE_HOME || path.join(os.homedir(), '.cache'),
  'picket-tests',
);
const COPY_DEPENDENCIES =
  'org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies';

export class Download {
  /** The jars or Python packages. The directory exists only when the download is complete. */
  readonly dir: string;
  private readonly fill: (target: string) => void;

  constructor(name: string, pins: readonly string[], fill: (target: string) => void) {
    const hash = createHash('sha256').update(pins.join(' ')).digest('hex').slice(0, 8);
    this.dir = path.join(CACHE_DIR, `${name}-${hash}`);
    this.fill = fill;
  }

  /** A Java class path entry for all jars. */
  get classPath(): string {
    return path.join(this.dir, '*');
  }

  isPresent(): boolean {
    return fs.existsSync(this.dir);
  }

  /** Downloads unless cached, and throws on failure. Several processes may do so at once. */
  fetch(): void {
    if (this.isPresent()) return;
    fs.mkdirSync(CACHE_DIR, { recursive: true });
    const scratch = fs.mkdtempSync(`${this.dir}.partial-`);
    try {
      const target = path.join(scratch, 'files');
      this.fill(target);
      fs.renameSync(target, this.dir);
    } catch (error) {
      if (!this.isPresent()) throw error;
    } finally {
      fs.rmSync(scratch, { recursive: true, force: true });
    }
  }
}

/** Artifacts, each `group:artifact:version`, with their runtime dependencies. */
export function mavenDownload(name: string, artifacts: readonly string[]): Download {
  return new Download(name, artifacts, (target) => {
    const pom = path.join(path.dirname(target), 'pom.xml');
    const dependencies = artifacts.map((it) => `<dependency>${coordinates(it)}</dependency>`);
    fs.writeFileSync(
      pom,
      `<project><modelVersion>4.0.0</modelVersion>${coordinates('picket:download:1')}
        <dependencies>${dependencies.join('\n')}</dependencies></project>`,
    );
    const options = [`-DoutputDirectory=${target}`, '-DincludeScope=runtime'];
    runInstaller('mvn', ['--batch-mode', '--quiet', '--file', pom, COPY_DEPENDENCIES, ...options]);
  });
}

/** Packages, each `name==version`, for the PYTHONPATH of the interpreter `python`. */
export function pipDownload(name: string, python: string, packages: readonly string[]): Download {
  return new Download(name, packages, (target) =>
    runInstaller(python, ['-m', 'pip', 'install', '--quiet', '--target', target, ...packages]),
  );
}

/** An environment with these packages, each `name=version`. Its programs must be relocatable. */
export function condaDownload(name: string, packages: readonly string[]): Download {
  const options = ['--yes', '--quiet', '--override-channels', '--channel', 'conda-forge'];
  return new Download(name, packages, (target) =>
    runInstaller('micromamba', ['create', ...options, '--prefix', target, ...packages]),
  );
}

/** Packages, each `name@version`, in `node_modules`. Their install scripts are not run. */
export function npmDownload(name: string, packages: readonly string[]): Download {
  const options = ['--ignore-scripts', '--no-audit', '--no-fund', '--omit=optional'];
  return new Download(name, packages, (target) =>
    runInstaller('npm', ['install', '--prefix', target, ...options, ...packages]),
  );
}

/** Debian packages that are only unpacked, because installing them would start a service. */
export function debianDownload(name: string, packages: readonly string[]): Download {
  const script =
    'cd "$(dirname "$0")"; apt-get download "$@"; for it in *.deb; do dpkg -x $it "$0"; done';
  return new Download(name, packages, (target) =>
    runInstaller('sh', ['-ec', script, target, ...packages]),
  );
}

/** The program of a Cargo package, in `bin`. `files` are its manifest and sources. */
export function cargoBuild(name: string, dir: string, files: readonly string[]): Download {
  return buildFromCopy(name, dir, files, 'cargo install --quiet --debug --path . --root "$0"');
}

/** The program of a Go module, in `bin`. `files` are its go.mod and sources. */
export function goBuild(name: string, dir: string, files: readonly string[]): Download {
  return buildFromCopy(name, dir, files, 'go build -mod=mod -o "$0/bin/" .');
}

/** The copy keeps lock files and build outputs out of the repository. An edit causes a rebuild. */
function buildFromCopy(
  name: string,
  dir: string,
  files: readonly string[],
  script: string,
): Download {
  const texts = files.map((file) => fs.readFileSync(path.join(dir, file), 'utf8'));
  return new Download(name, texts, (target) => {
    const copy = path.join(path.dirname(target), 'source');
    for (const file of files) fs.cpSync(path.join(dir, file), path.join(copy, file));
    runInstaller('sh', ['-ec', `cd "$1"; ${script}`, target, copy]);
  });
}

function coordinates(artifact: string): string {
  const [group, id, version] = artifact.split(':');
  return `<groupId>${group}</groupId><artifactId>${id}</artifactId><version>${version}</version>`;
}

function runInstaller(command: string, args: readonly string[]): void {
  const env = {
    ...process.env,
    MAVEN_OPTS: `-XX:TieredStopAtLevel=1 ${MAVEN_OPTS}`,
  };
  const { status, error, stdout, stderr } = spawnSync(command, args, { encoding: 'utf8', env });
  if (status === 0) return;
  throw new Error(`${command} ${args.join(' ')} failed: ${error?.message ?? stdout + stderr}`);
}
