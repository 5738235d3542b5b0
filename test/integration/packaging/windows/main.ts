/**
 * `npm run suite -- windows`: runs the tests of `commands.ts` on Windows. On Linux it takes the
 * path of a node.exe and runs them under Wine, in a separate network namespace.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';

const UNDER_WINE =
  'ip link set lo up && wine winecfg -v win10 && wine "$@"; code=$?; wineserver -k; exit $code';
const [, , nodeExe] = process.argv;

if (process.platform === 'win32') {
  await import('./commands.ts');
} else if (nodeExe === undefined) {
  process.stderr.write('usage: npm run suite -- windows PATH/node.exe\n');
  process.exitCode = 2;
} else {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-wine-'));
  // Collect the output in a file: under Wine, Node.js cannot write to a Linux pipe.
  const output = path.join(dir, 'output');
  const fd = fs.openSync(output, 'a');
  const command = ['-rn', 'sh', '-c', UNDER_WINE, 'sh', nodeExe, `Z:${import.meta.filename}`];
  const { status } = spawnSync('unshare', command, {
    stdio: ['ignore', fd, fd],
    env: { ...process.env, WINEPREFIX: path.join(dir, 'wine'), WINEDEBUG: '-all' },
  });
  process.stdout.write(fs.readFileSync(output));
  fs.rmSync(dir, { recursive: true });
  process.exitCode = status ?? 1;
}
