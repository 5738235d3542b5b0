/** Decompresses gzipped znode data for display. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Content } from '../../api-types.ts';
import { type Bytes, decodeContent, gunzip, isGzip } from './bytes.ts';

export interface Decompressed {
  readonly stored: Bytes;
  /** The same array as `stored`, unless that was gzipped. */
  readonly bytes: Bytes;
}

/** Null while decompression is in progress. */
export function useDecompressed(content: Content): Decompressed | null {
  const stored = useMemo(() => decodeContent(content), [content.text, content.base64]);
  const [result, setResult] = useState<Decompressed | null>(null);
  useEffect(() => {
    if (!isGzip(stored)) return;
    let isMounted = true;
    void gunzip(stored).then((bytes) => isMounted && setResult({ stored, bytes: bytes ?? stored }));
    return () => {
      isMounted = false;
    };
  }, [stored]);
  if (!isGzip(stored)) return { stored, bytes: stored };
  return result?.stored === stored ? result : null;
}
