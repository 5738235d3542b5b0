/** Exits when the output is closed. */
import fs from 'node:fs';
import process from 'node:process';
import { ExitCode } from '../runtime/exit-codes.ts';

/**
 * In `picket log dump … | head`, the reader exits early, which is not an error. Any other output
 * error, such as a full disk, is reported in one line.
 */
export function endWithOutput(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EPIPE') process.exit(ExitCode.ok);
      fs.writeSync(process.stderr.fd, `cannot write the output: ${error.message}\n`);
      process.exit(ExitCode.unexpected);
    });
  }
}
