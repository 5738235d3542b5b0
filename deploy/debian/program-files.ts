/** The package's runtime files: program, Node.js, configuration and systemd units. */
import fs from 'node:fs';
import { ARCHITECTURES, serialPortFile } from './architectures.ts';
import { checkoutPath, readCheckoutFile } from './checkout.ts';
import type { PackageTarget } from './package-target.ts';
import { EXECUTABLE, type Staging } from './staging.ts';
import { strip } from './strip.ts';

export const INSTALL_DIR = 'usr/lib/picket';
export const NODE = `${INSTALL_DIR}/bin/node`;
const MAIN = 'dist/node/cli/main.js';

/** Path in the package, path under deploy/, and mode. */
const COPIED_FILES: ReadonlyArray<readonly [string, string, number?]> = [
  [`${INSTALL_DIR}/bin/picket`, 'debian/files/picket.sh', EXECUTABLE],
  // Not on the PATH, where they would be mistaken for ZooKeeper's scripts.
  [`${INSTALL_DIR}/bin/zkServer.sh`, 'bin/zkServer.sh', EXECUTABLE],
  [`${INSTALL_DIR}/bin/zkCli.sh`, 'bin/zkCli.sh', EXECUTABLE],
  [`${INSTALL_DIR}/bin/zkEnv.sh`, 'bin/zkEnv.sh'],
  [`${INSTALL_DIR}/bin/restart-backoff.sh`, 'bin/restart-backoff.sh', EXECUTABLE],
  [`${INSTALL_DIR}/bin/sensor-loop.sh`, 'bin/sensor-loop.sh', EXECUTABLE],
  // Keep this file unchanged between versions, or dpkg prompts every user who has edited it.
  ['etc/picket/zoo.cfg', 'debian/files/zoo.cfg'],
  ['usr/lib/systemd/system/picket.service', 'systemd/picket.service'],
  ['usr/lib/systemd/system/picket-host.service', 'systemd/picket-host.service'],
  ['usr/lib/systemd/system/picket-space.service', 'systemd/picket-space.service'],
  ['usr/lib/systemd/system/picket-retry@.service', 'systemd/picket-retry@.service'],
  ['usr/lib/systemd/system/picket-backup.service', 'systemd/picket-backup.service'],
  ['usr/lib/systemd/system/picket-backup.timer', 'systemd/picket-backup.timer'],
  ['usr/lib/sysusers.d/picket.conf', 'debian/files/sysusers.conf'],
  ['usr/share/polkit-1/rules.d/50-picket.rules', 'systemd/50-picket.rules'],
  ['etc/needrestart/conf.d/picket.conf', 'systemd/needrestart.conf'],
];

/** Resolves to whether all binaries were stripped. */
export async function addProgram(
  staging: Staging,
  { version, arch, node }: PackageTarget,
): Promise<boolean> {
  for (const [name, from, mode] of COPIED_FILES) staging.copy(name, `deploy/${from}`, mode);
  staging.link('usr/bin/picket', `${INSTALL_DIR}/bin/picket`);
  // The program reads its version from this file, and Node.js reads the module format.
  const manifest = { name: 'picket-zk', version, type: 'module' };
  staging.write(`${INSTALL_DIR}/package.json`, `${JSON.stringify(manifest, null, 2)}\n`);

  const bundle = [
    ...listMatchingFiles('dist/node/cli', /-command\.js$/),
    ...listMatchingFiles('dist/node/shared', /\.c?js$/),
    ...listMatchingFiles('dist/node/lab/boards/programs', /\.js$/),
    'dist/node/log/lock/heartbeat-worker.js',
    'dist/node/replica/scrub/dry-run-worker.js',
    ...listMatchingFiles('deploy/lab', /\.yaml$/),
  ];
  // Remove the shebang: the launcher selects the Node.js binary.
  const main = readCheckoutFile(MAIN);
  staging.write(`${INSTALL_DIR}/${MAIN}`, main.slice(main.indexOf('\n')));
  for (const name of bundle) staging.copy(`${INSTALL_DIR}/${name}`, name);

  let isStripped = true;
  const addBinary = async (name: string, file: string, mode?: number): Promise<void> => {
    const stripped = await strip(file, ARCHITECTURES[arch]);
    staging.write(name, stripped ?? fs.readFileSync(file), mode);
    isStripped &&= stripped !== null;
  };
  const serialPort = serialPortFile(ARCHITECTURES[arch]);
  await addBinary(`${INSTALL_DIR}/${serialPort}`, checkoutPath(serialPort));
  if (node !== null) await addBinary(NODE, node.binary, EXECUTABLE);
  return isStripped;
}

function listMatchingFiles(folder: string, pattern: RegExp): string[] {
  const names = fs.readdirSync(checkoutPath(folder)).filter((name) => pattern.test(name));
  return names.map((name) => `${folder}/${name}`);
}
