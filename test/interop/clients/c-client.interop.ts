/**
 * ZooKeeper's C client, which C, C++, Perl and PHP programs link: the threaded library with
 * blocking and asynchronous calls, and the single-threaded one in an event loop. The test compiles
 * the programs and kills the server that they are connected to.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { interopTestOnEach } from '../../helpers/interop/harness.ts';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { Program } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { compileC, SINGLE_THREADED, THREADED } from './c-programs.ts';

const BUILDS: readonly [name: string, source: string, library: readonly string[]][] = [
  ['blocking calls', 'c_client.c', THREADED],
  ['asynchronous calls', 'c_async.c', THREADED],
  ['single-threaded', 'c_async.c', SINGLE_THREADED],
];

for (const [name, source, library] of BUILDS) {
  interopTestOnEach(`C client, ${name}`, ['cClient'], async (ensemble) => {
    const dir = tempDir();
    const binary = await compileC(source, library, path.join(dir, 'program'));
    await killServerAndVerify(new Program(binary, [ensemble.connectString, '/c']), ensemble);
  });
}

/** Kills the program's server. The session resumes on another one, or after a restart. */
async function killServerAndVerify(program: Program, ensemble: Ensemble): Promise<void> {
  const [, port] = await program.waitFor(/^CONNECTED (\d+)$/m);
  const server = ensemble.servers.find(({ clientPort }) => clientPort === Number(port));
  assert.ok(server !== undefined, `a server with client port ${port}`);
  await ensemble.kill(server.sid, 'SIGKILL');
  const [other] = ensemble.servers.filter((candidate) => candidate !== server);
  if (other === undefined) await ensemble.restart(server.sid);
  program.write('killed\n');
  await program.waitFor(/^RECONNECTED (\d+)$/m, 90_000);
  await program.awaitSuccess();
}
