/** Packs small text files with short ASCII names into a tar archive (POSIX ustar). */

const BLOCK_BYTES = 512;
const CHECKSUM_OFFSET = 148;

export function packTar(files: Iterable<readonly [name: string, text: string]>): Buffer {
  const blocks = Array.from(files, ([name, text]) => {
    const body = Buffer.from(text);
    return [encodeHeader(name, body.length), body, Buffer.alloc(-body.length & (BLOCK_BYTES - 1))];
  });
  return Buffer.concat([...blocks.flat(), Buffer.alloc(2 * BLOCK_BYTES)]);
}

function encodeHeader(name: string, bytes: number): Buffer {
  const octal = (value: number, width: number): string =>
    `${value.toString(8).padStart(width - 1, '0')}\0`;
  const header = Buffer.alloc(BLOCK_BYTES);
  header.write(name);
  const modeAndOwner = octal(0o644, 8) + octal(0, 8) + octal(0, 8);
  // The checksum counts its own field as spaces. Type 0 is a regular file.
  header.write(
    `${modeAndOwner}${octal(bytes, 12)}${octal(Math.floor(Date.now() / 1000), 12)}        0`,
    100,
  );
  header.write('ustar\x0000', 257);
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  header.write(octal(checksum, 7), CHECKSUM_OFFSET);
  return header;
}
