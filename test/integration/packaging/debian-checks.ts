/** Checks a Debian package without installing it: lintian, and a run under emulation. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { Program, run } from '../../helpers/system/processes.ts';

const SLOW_MS = 300_000;

export async function assertLintianIsClean(file: string): Promise<void> {
  await run('lintian', ['--fail-on=error,warning', file], { timeoutMs: SLOW_MS });
}

/** Unpacks a package next to its file. Resolves to the directory. */
export async function unpack(file: string): Promise<string> {
  const root = file.replace(/\.deb$/, '');
  await run('dpkg-deb', ['-x', file, root]);
  return root;
}

/**
 * Checks that the package unpacked in `root` serves under emulation. `node` holds the arguments
 * that make `qemu` run Node.js.
 */
export async function assertServesEmulated(
  root: string,
  qemu: string,
  node: readonly string[],
): Promise<void> {
  const program = path.join(root, 'usr/lib/picket/dist/node');
  const home = new ServerHome();
  const [port = 0] = await claimPorts(1);
  home.configure(port);
  // Loading serialport proves that the native module matches the architecture.
  const args = ['--require', `${program}/shared/serialport.cjs`, `${program}/cli/main.js`];
  const server = new Program(qemu, [...node, ...args, 'server', home.configFile]);
  try {
    await server.waitFor(/picket is up/, SLOW_MS);
    const cli = ['cli', '-server', `127.0.0.1:${port}`];
    await picketOutput([...cli, 'create', '/arm', 'emulated']);
    assert.match(await picketOutput([...cli, 'get', '/arm']), /^emulated$/m);
    assert.equal((await server.stop('SIGTERM')).code, 0);
  } finally {
    await server.stop();
    home.remove();
  }
}
