/** The package's runtime files: program, Node.js, configuration and systemd units. */
import fs from 'node:fs';
import { ARCHITECTURES } from './architectures.ts';
import { checkoutText, inCheckout } from './checkout.ts';
import type { PackageTarget } from './package-target.ts';
import { EXECUTABLE, type Staging } from './staging.ts';
import { strip } from './tools.ts';

const HOME = 'usr/lib/picket';
const MAIN = 'dist/node/cli/main.js';

/** Path in the package, path under deploy/, and mode. */
const COPIED: ReadonlyArray<readonly [string, string, number?]> = [
  [`${HOME}/bin/picket`, 'debian/files/picket.sh', EXECUTABLE],
  // Not on the PATH, where they would be mistaken for ZooKeeper's scripts.
  [`${HOME}/bin/zkServer.sh`, 'bin/zkServer.sh', EXECUTABLE],
  [`${HOME}/bin/zkCli.sh`, 'bin/zkCli.sh', EXECUTABLE],
  [`${HOME}/bin/zkEnv.sh`, 'bin/zkEnv.sh'],
  // Keep this file unchanged between versions, or dpkg prompts about it on every board.
  ['etc/picket/zoo.cfg', 'debian/files/zoo.cfg'],
  ['usr/lib/systemd/system/picket.service', 'systemd/picket.service'],
  ['usr/lib/systemd/system/picket-host.service', 'systemd/picket-host.service'],
  ['usr/lib/sysusers.d/picket.conf', 'debian/files/sysusers.conf'],
  ['usr/share/polkit-1/rules.d/50-picket.rules', 'systemd/50-picket.rules'],
];

export async function addProgram(
  staging: Staging,
  { version, arch, node }: PackageTarget,
): Promise<void> {
  for (const [name, from, mode] of COPIED) staging.copy(name, inCheckout(`deploy/${from}`), mode);
  staging.link('usr/bin/picket', `${HOME}/bin/picket`);
  if (node !== null) staging.copy(`${HOME}/bin/node`, node.binary, EXECUTABLE);
  // The program reads its version from this file, and Node.js reads the module format.
  const manifest = { name: 'picket-zk', version, type: 'module' };
  staging.write(`${HOME}/package.json`, `${JSON.stringify(manifest, null, 2)}\n`);

  const serialPort = `dist/node/shared/serialport-linux-${ARCHITECTURES[arch].nodeArch}.node`;
  const bundle = [
    ...filesIn('dist/node/cli', /-command\.js$/),
    ...filesIn('dist/node/shared', /\.c?js$/),
    ...filesIn('dist/node/lab/boards/programs', /\.js$/),
    'dist/node/log/lock/heartbeat-worker.js',
    ...filesIn('deploy/lab', /\.yaml$/),
    serialPort,
  ];
  // Remove the shebang: the launcher selects the Node.js binary.
  staging.write(`${HOME}/${MAIN}`, checkoutText(MAIN).replace(/^#!.*/, ''));
  for (const name of bundle) staging.copy(`${HOME}/${name}`, inCheckout(name));
  await strip(staging.pathOf(`${HOME}/${serialPort}`), ARCHITECTURES[arch]);
}

function filesIn(folder: string, pattern: RegExp): string[] {
  const names = fs.readdirSync(inCheckout(folder)).filter((name) => pattern.test(name));
  return names.map((name) => `${folder}/${name}`);
}
