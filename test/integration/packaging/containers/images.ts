/** The images of the container trial. No registry is used: their bases are made with mmdebstrap. */
import fs from 'node:fs';
import path from 'node:path';
import type { ArchName } from '../../../../deploy/debian/architectures.ts';
import { buildPackage } from '../../../helpers/commands/debian-package.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { run } from '../../../helpers/system/processes.ts';
import { aptArguments } from '../../../provisioning/rig/card-image.ts';
import { LONG_MS, type Podman } from './podman.ts';

const BASE = 'localhost/debian';
const CONTAINERFILE = ['--format=docker', '--file=deploy/container/Containerfile'];

/** Builds `localhost/picket` as the manual does. */
export async function buildImage(podman: Podman): Promise<void> {
  await importDebian(podman, BASE, 'amd64', '--variant=minbase');
  const context = await contextWith(podman, 'amd64');
  await podman.build(context, ...CONTAINERFILE, `--build-arg=BASE=${BASE}`, '--tag=picket');
}

/**
 * Builds `localhost/picket-arm64` from the arm64 package. A real cross-build needs an emulator that
 * is registered for the whole machine, so unpacked arm64 libraries replace the stage `system`.
 */
export async function buildArmImage(podman: Podman): Promise<void> {
  const system = 'localhost/arm64-libraries';
  await importDebian(podman, system, 'arm64', '--variant=extract', '--include=libstdc++6');
  await podman.build(
    await contextWith(podman, 'arm64'),
    ...[...CONTAINERFILE, '--build-arg=TARGETARCH=arm64', '--tag=picket-arm64'],
    ...[`--build-arg=BASE=${BASE}`, `--build-context=system=container-image://${system}`],
  );
}

/** Debian's Mosquitto, with the name and the configuration path of the official image. */
export async function buildBrokerImage(podman: Podman): Promise<void> {
  const file = podman.write(
    'broker/Containerfile',
    `FROM ${BASE}
RUN apt-get update && apt-get install -y --no-install-recommends mosquitto mosquitto-clients
CMD ["mosquitto", "-c", "/mosquitto/config/mosquitto.conf"]`,
  );
  await podman.build(path.dirname(file), '--tag=docker.io/library/eclipse-mosquitto:2');
}

async function contextWith(podman: Podman, arch: ArchName): Promise<string> {
  const context = path.join(podman.dir, 'checkout');
  for (const name of ['.dockerignore', 'deploy/container']) {
    fs.cpSync(path.join(REPO_DIR, name), path.join(context, name), { recursive: true });
  }
  await buildPackage({ out: path.join(context, 'packages'), arch });
  return context;
}

async function importDebian(
  podman: Podman,
  name: string,
  arch: ArchName,
  ...options: string[]
): Promise<void> {
  if (await podman.hasImage(name)) return;
  const archive = path.join(podman.dir, 'base.tar');
  const mmdebstrap = ['mmdebstrap', '--mode=root', `--arch=${arch}`, '--skip=check/qemu'];
  const source = ['bookworm', archive, ...(await aptArguments('bookworm'))];
  await run('unshare', ['--mount', ...mmdebstrap, ...options, ...source], { timeoutMs: LONG_MS });
  const searchPath = 'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
  await podman.run('import', `--change=${searchPath}`, archive, name);
  fs.rmSync(archive);
}
