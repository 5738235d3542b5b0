/** Yields the lines of a pipe or a command file as soon as they arrive. */
import readline from 'node:readline';
import { Readable } from 'node:stream';
import { decodeWritten } from '../../config/written-text.ts';

export async function* pipedLines(input: AsyncIterable<Buffer>): AsyncGenerator<string> {
  const bytes = Readable.from(withoutUtf16(input), { objectMode: false }).setEncoding('latin1');
  for await (const line of readline.createInterface({ input: bytes, crlfDelay: Infinity })) {
    yield decodeWritten(Buffer.from(line, 'latin1')).text;
  }
}

/** UTF-16 cannot be split at newline bytes. Such input comes from a file, so it is read in full. */
async function* withoutUtf16(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const held: Buffer[] = [];
  let isUtf16: boolean | undefined;
  for await (const chunk of input) {
    isUtf16 ??= decodeWritten(chunk).encoding === 'UTF-16';
    if (isUtf16) held.push(chunk);
    else yield chunk;
  }
  if (isUtf16) yield Buffer.from(decodeWritten(Buffer.concat(held)).text);
}
