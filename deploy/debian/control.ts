/** The package's control files: description, dependencies, checksums and maintainer scripts. */
import { createHash } from 'node:crypto';
import { NODE_VERSION } from './architectures.ts';
import { MAINTAINER, type PackageTarget } from './package-target.ts';
import { NODE } from './program-files.ts';
import { EXECUTABLE, Staging } from './staging.ts';

/** Every system with apt and systemd has these packages, so `dpkg -i` needs no network. */
const DEPENDS = ['libc6 (>= 2.28)', 'libgcc-s1', 'libstdc++6 (>= 8)', 'systemd | systemd-sysusers'];
const DEBIAN_NODE = 'nodejs (>= 20.19), nodejs (<< 21) | nodejs (>= 22.3)';

export function stageControl(data: Staging, target: PackageTarget): Staging {
  const files = [...data.files].sort(([a], [b]) => (a < b ? -1 : 1));
  const checksums = files
    .filter(([name]) => !isConffile(name))
    .map(([name, { content }]) => `${createHash('md5').update(content).digest('hex')}  ${name}\n`);
  const conffiles = files.filter(([name]) => isConffile(name)).map(([name]) => `/${name}\n`);
  const control = new Staging();
  control.write('md5sums', checksums.join(''));
  control.write('conffiles', conffiles.join(''));
  control.write('control', formatControlFile(data, target));
  for (const script of ['postinst', 'prerm', 'postrm']) {
    control.copy(script, `deploy/debian/scripts/${script}`, EXECUTABLE);
  }
  return control;
}

export function describeSize(data: Staging): string {
  const total = `The installed size is ${formatMegabytes(installedBytes(data))}`;
  const node = data.files.get(NODE);
  if (node === undefined) return `${total}. Picket runs on Debian's Node.js.`;
  const nodeSize = formatMegabytes(node.content.length);
  return `${total}, including ${nodeSize} for Node.js ${NODE_VERSION}.`;
}

export function formatMegabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}

function formatControlFile(data: Staging, { version, arch, node }: PackageTarget): string {
  return `Package: picket
Version: ${version}
Architecture: ${arch}
Maintainer: ${MAINTAINER}
Installed-Size: ${Math.ceil(installedBytes(data) / 1024)}
Depends: ${(node === null ? [...DEPENDS, DEBIAN_NODE] : DEPENDS).join(', ')}
Suggests: avahi-daemon, bash-completion, gpiod, libnss-mdns, polkitd
Section: net
Priority: optional
Description: ZooKeeper-compatible coordination service for small boards
 Picket provides locks, leader election and configuration for clients of
 Apache ZooKeeper on a cluster of Raspberry Pi-class boards. Installing it
 starts nothing, and upgrading it restarts nothing.
 .
 ${describeSize(data)}
`;
}

function installedBytes({ files }: Staging): number {
  return [...files.values()].reduce((sum, { content }) => sum + content.length, 0);
}

function isConffile(name: string): boolean {
  return name.startsWith('etc/');
}
