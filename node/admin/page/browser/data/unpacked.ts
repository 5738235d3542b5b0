/** Decompresses gzipped znode data for display. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Content } from '../../api-types.ts';
import { type Bytes, bytesOf, gunzip, isGzip } from './bytes.ts';

export interface Unpacked {
  readonly stored: Bytes;
  /** The same array as `stored`, unless that was gzipped. */
  readonly bytes: Bytes;
}

/** Null while decompression is in progress. */
export function useUnpacked(content: Content): Unpacked | null {
  const stored = useMemo(() => bytesOf(content), [content.text, content.base64]);
  const [done, setDone] = useState<Unpacked | null>(null);
  useEffect(() => {
    if (!isGzip(stored)) return;
    let isWanted = true;
    void gunzip(stored).then((bytes) => isWanted && setDone({ stored, bytes: bytes ?? stored }));
    return () => {
      isWanted = false;
    };
  }, [stored]);
  if (!isGzip(stored)) return { stored, bytes: stored };
  return done?.stored === stored ? done : null;
}
