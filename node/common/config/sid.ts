/** Parses a server id from `myid` or from the suffix of a key like `server.N`. */
import { SID_MAX } from '../../core/tree/sessions/session-id-generator.ts';
import { normalizePunctuation } from './text-file.ts';

export const SID_RANGE = `from 0 to ${SID_MAX}`;

/** Accepts `+1` and `01`, as Java does. */
export function parseSid(text: string, max = SID_MAX): number | undefined {
  const plain = normalizePunctuation(text).trim();
  return /^\+?\d+$/.test(plain) && Number(plain) <= max ? Number(plain) : undefined;
}

/** The first non-comment line of `myid`. Strips the quotes that `echo "1"` writes on Windows. */
export function extractMyId(text: string): string {
  const lines = normalizePunctuation(text)
    .split(/[\r\n]/)
    .map((line) => line.trim());
  return (lines.find((line) => !/^(#|$)/.test(line)) ?? '').replace(/^(["'])(.*)\1$/, '$2');
}
