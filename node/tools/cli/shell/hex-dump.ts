/** Hex dump in the Netty format that zkCli uses. */

const ROW_BYTES = 16;
const INDENT = '         ';
const RULE = `+${'-'.repeat(49)}+`;
const FULL_RULE = `+--------${RULE}----------------+`;

/** One line per 16 bytes, with a header and a footer. Empty data yields one empty line. */
export function hexDumpLines(data: Uint8Array): string[] {
  if (data.length === 0) return [''];
  const head = Array.from({ length: ROW_BYTES }, (_, i) => `  ${i.toString(16)}`).join('');
  const lines = [`${INDENT}${RULE}`, `${INDENT}|${head} |`, FULL_RULE];
  for (let at = 0; at < data.length; at += ROW_BYTES) {
    const row = [...data.subarray(at, at + ROW_BYTES)];
    const hex = row.map((byte) => ` ${byte.toString(16).padStart(2, '0')}`).join('');
    const text = row.map((byte) => (isPrintable(byte) ? String.fromCharCode(byte) : '.')).join('');
    const offset = at.toString(16).padStart(8, '0');
    lines.push(`|${offset}|${hex.padEnd(ROW_BYTES * 3)} |${text.padEnd(ROW_BYTES)}|`);
  }
  return [...lines, FULL_RULE];
}

function isPrintable(byte: number): boolean {
  return byte > 0x1f && byte < 0x7f;
}
