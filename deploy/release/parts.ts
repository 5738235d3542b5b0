/** The files of a release, and the tools that each needs. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { ARCH_NAMES, ARCHITECTURES, type ArchName } from '../debian/architectures.ts';
import { checkoutPath, readCheckoutBytes } from '../debian/checkout.ts';
import { makePackage } from '../debian/make-package.ts';
import { canStrip, stripHint } from '../debian/strip.ts';
import { PackagingError, runNpm, runTool, succeeds } from '../debian/tools.ts';

export interface Release {
  readonly version: string;
  readonly isQuick: boolean;
  /** Replaces the default base of the container images. */
  readonly baseImage: string | undefined;
  /** A directory to build in. The files go into its folder `OUTPUT`. */
  readonly scratch: string;
}

export interface Part {
  /** What the release lacks on this machine, and the remedy. */
  readonly lack?: string;
  readonly build?: (release: Release) => Promise<unknown>;
}

/** A part that turns out to need something while it is built. The message is its `lack`. */
export class UnavailablePart extends PackagingError {}

/** The name under which the Containerfile looks for the Debian packages. */
export const OUTPUT = 'packages';

/** Each architecture with an image, and the name of its emulator. */
const EMULATORS = [
  ['arm64', 'qemu-aarch64'],
  ['amd64', 'qemu-x86_64'],
] as const;

/** In the order in which they must be built. */
export async function findParts(): Promise<Part[]> {
  const packages = await Promise.all(ARCH_NAMES.map(debianPackage));
  return [...packages, ...(await sourceArchives()), ...(await images())];
}

async function debianPackage(arch: ArchName): Promise<Part> {
  const build = ({ scratch, version, isQuick }: Release): Promise<unknown> =>
    makePackage({ out: path.join(scratch, OUTPUT), version, arch, isQuick });
  if (await canStrip(ARCHITECTURES[arch])) return { build };
  return { build, lack: `stripping the ${arch} package: ${stripHint(arch)}` };
}

/** npm and ansible-galaxy pack the files as they are, with their line ends and modes. */
async function sourceArchives(): Promise<Part[]> {
  const hasCrlf = fs.readFileSync(checkoutPath('deploy/systemd/picket.service')).includes('\r');
  if (!hasCrlf && process.platform !== 'win32') return [{ build: packTarball }, await collection()];
  return [
    { lack: 'the npm tarball and the collection: that needs LF line ends on Linux or macOS' },
  ];
}

function packTarball({ scratch }: Release): Promise<unknown> {
  return runNpm(['pack', `--pack-destination=${path.join(scratch, OUTPUT)}`], checkoutPath('.'));
}

async function collection(): Promise<Part> {
  if (!(await succeeds('ansible-galaxy', '--version'))) {
    return { lack: 'the Ansible collection: that needs ansible-galaxy' };
  }
  const args = ['collection', 'build', checkoutPath('ansible'), '--output-path', OUTPUT];
  return { build: ({ scratch }) => runTool('ansible-galaxy', args, scratch) };
}

async function images(): Promise<Part[]> {
  for (const engine of ['podman', 'docker']) {
    if (!(await succeeds(engine, 'info'))) continue;
    return EMULATORS.map(([arch, emulator]) => {
      // Elsewhere, the engine runs in a virtual machine that has its own emulators.
      const isForeign =
        process.platform === 'linux' && ARCHITECTURES[arch].nodeArch !== process.arch;
      return isForeign && !fs.existsSync(`/proc/sys/fs/binfmt_misc/${emulator}`)
        ? { lack: `the ${arch} container image: that needs qemu-user-static, with binfmt_misc` }
        : { build: (release) => buildImage(engine, arch, release) };
    });
  }
  return [{ lack: 'the container images: that needs a working podman or docker' }];
}

async function buildImage(engine: string, arch: ArchName, release: Release): Promise<void> {
  const { scratch, version, baseImage } = release;
  fs.mkdirSync(path.join(scratch, 'deploy/container'), { recursive: true });
  for (const name of fs.readdirSync(checkoutPath('deploy/container'))) {
    const file = `deploy/container/${name}`;
    fs.writeFileSync(path.join(scratch, file), readCheckoutBytes(file));
    fs.chmodSync(path.join(scratch, file), 0o755);
  }
  const tag = `localhost/picket:${version}-${arch}`;
  const options = [
    ...['--file=deploy/container/Containerfile', `--platform=linux/${arch}`, `--tag=${tag}`],
    // Podman's own format has no health check.
    ...(engine === 'podman' ? ['--format=docker'] : []),
    ...(baseImage === undefined ? [] : [`--build-arg=BASE=${baseImage}`]),
    ...[`--build-arg=TARGETARCH=${arch}`, '--network=host'],
  ];
  await runTool(engine, ['build', ...options, '.'], scratch).catch(({ message }: Error) => {
    const needs = 'that needs its base image, from a registry or named with --base-image';
    throw new UnavailablePart(`the ${arch} container image: ${needs}.\n${message}`);
  });
  const file = `${OUTPUT}/picket-image_${version}_${arch}.tar`;
  await runTool(engine, ['save', `--output=${file}`, tag], scratch);
}
