/** Reads all of standard input. */
import fs from 'node:fs';
import process from 'node:process';
import { errorMessage } from '../../../core/system-error.ts';
import { CommandError } from '../../management/command/command-error.ts';

/** Resolves to null as soon as it exceeds `bytesMax`. */
export async function readStandardInput(bytesMax: number): Promise<Buffer | null> {
  // Node.js would read a directory as empty input.
  if (fs.fstatSync(0).isDirectory()) throw new CommandError('standard input is a directory');
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of process.stdin) {
      chunks.push(chunk);
      length += chunk.length;
      if (length > bytesMax) return null;
    }
  } catch (error) {
    throw new CommandError(`cannot read standard input: ${errorMessage(error)}`);
  }
  return Buffer.concat(chunks);
}
