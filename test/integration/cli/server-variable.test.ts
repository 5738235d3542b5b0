/** Commands about an ensemble use PICKET_SERVER. The others say so if their target differs. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import type { ConnectionOptions } from '../../../node/tools/management/connection/connection-options.ts';
import { resolveTarget } from '../../../node/tools/management/connection/target.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WARNING = /ignores PICKET_SERVER, and uses \S+; .* --server "\$PICKET_SERVER"/;

/** Only resolves the target, and connects nowhere. */
async function warningsFor(variable: string, options: ConnectionOptions = {}): Promise<string> {
  Object.assign(process.env, { PICKET_SERVER: variable });
  const warnings: string[] = [];
  const warn = (message: string): number => warnings.push(message);
  const { server } = await resolveTarget(options, { warn, opensSession: true });
  assert.equal(server, options.server ?? 'localhost:2181');
  return warnings.join('\n');
}

test('the warning needs other servers, or a chroot', async (t) => {
  t.after(() => Reflect.deleteProperty(process.env, 'PICKET_SERVER'));
  for (const variable of ['a.test,b.test', 'localhost:2182', 'localhost/app', 'a:b:c'])
    assert.match(await warningsFor(variable), WARNING, variable);
  for (const variable of ['', '127.0.0.1', `a.test,${os.hostname()}:2181`])
    assert.equal(await warningsFor(variable), '', variable);
  assert.equal(await warningsFor('a.test', { server: 'b.test:2181' }), '');
});

test('cli, status and bench use the variable, unless --server is given', async () => {
  const env = { ...process.env, PICKET_SERVER: '127.0.0.1:2' };
  for (const [command = '', ...args] of [
    ['status'],
    ['cli', '-timeout', '50', 'ls', '/'],
    ['bench'],
  ]) {
    const { output } = await runPicket([command, ...args], { env });
    assert.match(output, /127\.0\.0\.1:2\b/, command);
    assert.doesNotMatch(output, WARNING);
  }
  const { output } = await runPicket(['status', '--server', '127.0.0.1:1'], { env });
  assert.doesNotMatch(output, /127\.0\.0\.1:2\b/);
});

test('an error in the variable names the variable', async () => {
  const env = { ...process.env, PICKET_SERVER: '127.0.0.1:99999' };
  assert.match((await runPicket(['status'], { env })).stderr, /PICKET_SERVER: .*port/);
});

test('--config outranks the variable, and the warning comes first, on standard error', async () => {
  const file = path.join(tempDir(), 'zoo.cfg');
  fs.writeFileSync(file, 'clientPort=1\nclientPortAddress=127.0.0.1\n');
  const env = { ...process.env, PICKET_SERVER: '127.0.0.1:2' };
  for (const args of [
    ['status', '--config', file],
    ['cli', '--config', file, '-timeout', '50', 'deleteall', '/x'],
  ]) {
    const { stdout, stderr } = await runPicket(args, { env });
    assert.match(stderr.split('\n')[0] ?? '', WARNING);
    assert.doesNotMatch(stdout, WARNING);
  }
});
