/** The package's control files: description, dependencies, checksums and maintainer scripts. */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { NODE_VERSION } from './architectures.ts';
import { checkoutPath } from './checkout.ts';
import { MAINTAINER, type PackageTarget } from './package-target.ts';
import { EXECUTABLE, type Staging } from './staging.ts';

/** Every system with apt and systemd has these packages, so `dpkg -i` needs no network. */
const DEPENDS = ['libc6 (>= 2.28)', 'libgcc-s1', 'libstdc++6 (>= 8)', 'systemd | systemd-sysusers'];
const DEBIAN_NODE = 'nodejs (>= 20.19), nodejs (<< 21) | nodejs (>= 22.3)';

/** Call after staging all other files. Returns a sentence that states the installed size. */
export function addControl(staging: Staging, target: PackageTarget): string {
  const files = staging.files.toSorted();
  const bytes = files.reduce((sum, name) => sum + fs.statSync(staging.pathOf(name)).size, 0);
  const isConffile = (name: string): boolean => name.startsWith('etc/');
  const checksums = files
    .filter((name) => !isConffile(name))
    .map((name) => `${md5Of(staging.pathOf(name))}  ${name}\n`);
  const conffiles = files.filter(isConffile).map((name) => `/${name}\n`);
  staging.write('DEBIAN/md5sums', checksums.join(''));
  staging.write('DEBIAN/conffiles', conffiles.join(''));
  staging.write('DEBIAN/control', formatControlFile(target, bytes));
  for (const script of ['postinst', 'prerm', 'postrm']) {
    staging.copy(`DEBIAN/${script}`, checkoutPath(`deploy/debian/scripts/${script}`), EXECUTABLE);
  }
  return describeSize(target, bytes);
}

export function formatMegabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}

function formatControlFile(target: PackageTarget, bytes: number): string {
  const { version, arch, node } = target;
  return `Package: picket
Version: ${version}
Architecture: ${arch}
Maintainer: ${MAINTAINER}
Installed-Size: ${Math.ceil(bytes / 1024)}
Depends: ${(node === null ? [...DEPENDS, DEBIAN_NODE] : DEPENDS).join(', ')}
Suggests: avahi-daemon, bash-completion, gpiod, libnss-mdns, polkitd
Section: net
Priority: optional
Description: ZooKeeper-compatible coordination service for small boards
 Picket provides locks, leader election and configuration for clients of
 Apache ZooKeeper on a cluster of Raspberry Pi-class boards. Installing it
 starts nothing, and upgrading it restarts nothing.
 .
 ${describeSize(target, bytes)}
`;
}

function describeSize({ node }: PackageTarget, bytes: number): string {
  const total = `The installed size is ${formatMegabytes(bytes)}`;
  if (node === null) return `${total}. Picket runs on Debian's Node.js.`;
  const nodeSize = formatMegabytes(fs.statSync(node.binary).size);
  return `${total}, including ${nodeSize} for Node.js ${NODE_VERSION}.`;
}

function md5Of(file: string): string {
  return createHash('md5').update(fs.readFileSync(file)).digest('hex');
}
