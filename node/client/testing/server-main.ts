/**
 * Runs `picket server FILE` for a test. Standard input closes when the parent exits, even by
 * SIGKILL. This process then deletes the ensemble's files on the parent's behalf and kills itself.
 */
import fs from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { packagePath } from '../../common/system/package-path.ts';

const [, , , configFile] = process.argv;
if (configFile === undefined) throw new Error('this program is started by startEnsemble()');

process.stdin
  .once('close', () => {
    try {
      // If another server is still writing, this may fail; that server will then try again.
      fs.rmSync(path.dirname(configFile), { recursive: true, force: true, maxRetries: 3 });
    } finally {
      process.kill(process.pid, 'SIGKILL');
    }
  })
  .resume()
  .unref();

await import(pathToFileURL(packagePath('dist/node/cli/main.js')).href);
