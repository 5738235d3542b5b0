/** `npm test -- --watch`: builds and runs the selected tests again after each change. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { ROOT } from '../repository/source-files.ts';

const FOLDERS = ['node', 'firmware-host', 'test', 'docs', 'deploy'];
const WATCHED_FILE = /\.(tsx?|js|json|css|html|sh|md|sample|txt|ya?ml)$/;
/** An editor saves in several steps, and often several files. */
const SETTLE_MS = 100;

export async function watch(args: readonly string[]): Promise<never> {
  for (;;) {
    const stop = new AbortController();
    // Watch first, so that a change during the run starts another.
    const changed = awaitChange(stop.signal);
    if (await runNode('scripts/build.js', 'modules')) await runNode('dist/test/run.js', ...args);
    process.stdout.write('Waiting for changes. Ctrl-C stops.\n');
    await changed;
    stop.abort();
  }
}

/** A recursive watch of Node.js 20 loses a file once an editor has replaced it. */
function awaitChange(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const onChange = (_: string, name: string | null): void => {
      if (WATCHED_FILE.test(name ?? '')) setTimeout(resolve, SETTLE_MS);
    };
    fs.watch(ROOT, { signal }, onChange);
    const add = (folder: string): void => {
      fs.watch(folder, { signal }, onChange);
      for (const entry of fs.readdirSync(folder, { withFileTypes: true }))
        if (entry.isDirectory() && entry.name !== 'fixtures') add(path.join(folder, entry.name));
    };
    for (const folder of FOLDERS) add(path.join(ROOT, folder));
  });
}

async function runNode(...args: string[]): Promise<boolean> {
  const [code] = await once(spawn(process.execPath, args, { cwd: ROOT, stdio: 'inherit' }), 'exit');
  return code === 0;
}
