/** Shows a znode's data as JSON, text or hex, depending on what it parses as. */
import type { VNode } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import { printableLines } from '../../../../../core/printable.ts';
import { formatBytes } from '../../../../../core/quantities.ts';
import { Perms } from '../../../../../core/tree/acl/acl.ts';
import { nameOf } from '../../../../../core/tree/path.ts';
import type { ZnodeResponse } from '../../api-types.ts';
import { decodeText } from '../../content.ts';
import { type Bytes, download } from '../data/bytes.ts';
import { hexDump, indentJson } from '../data/data-format.ts';
import { type Decompressed, useDecompressed } from '../data/decompress.ts';
import { EditData } from '../edit/edit-data.tsx';
import { WriteActionButton } from '../parts/login.tsx';

/** Larger text takes seconds to render on a phone. */
const SHOWN_CHARS_MAX = 200_000;

export function DataCard({ znode }: { readonly znode: ZnodeResponse }): VNode {
  const { path, perms } = znode;
  // Keep the previous data while new data is decompressed, so that the reader keeps their place.
  const shown = useRef<Decompressed | null>(null);
  shown.current = useDecompressed(znode) ?? shown.current;
  const data = shown.current;
  const isEmpty = data?.stored.length === 0;
  return (
    <section class="card" aria-label="Data">
      <div class="bar">
        <h2>{isEmpty ? 'No data' : 'Data'}</h2>
        <WriteActionButton
          label="Edit"
          isAllowed={(perms & Perms.write) !== 0}
          title={`Edit ${path}`}
          dialog={<EditData path={path} />}
        />
      </div>
      {data !== null && !isEmpty && <Data {...data} name={nameOf(path) || 'root'} />}
    </section>
  );
}

function Data({ stored, bytes, name }: Decompressed & { readonly name: string }): VNode {
  const formats = useMemo(() => renderFormats(bytes), [bytes]);
  const [selected, setSelected] = useState('');
  const [format, text = ''] = formats.find(([each]) => each === selected) ?? formats[0] ?? [];
  return (
    <>
      <pre class={format === 'Hex' ? 'hex' : ''}>
        {printableLines(text.slice(0, SHOWN_CHARS_MAX))}
      </pre>
      {text.length > SHOWN_CHARS_MAX && <p class="quiet">Download the data to see the rest.</p>}
      {bytes !== stored && <p class="quiet">Stored as gzip, shown decompressed.</p>}
      <div class="bar wraps">
        <span class="choice">
          {formats.map(([each]) => (
            <button
              key={each}
              type="button"
              aria-pressed={each === format}
              onClick={() => setSelected(each)}
            >
              {each}
            </button>
          ))}
        </span>
        <button type="button" class="link" onClick={() => download(name, stored)}>
          Download {formatBytes(stored.length)}
        </button>
      </div>
    </>
  );
}

/** Returns the applicable formats, with the most readable one first. */
function renderFormats(bytes: Bytes): [format: string, text: string][] {
  const formats: [string, string][] = [['Hex', hexDump(bytes.subarray(0, SHOWN_CHARS_MAX / 4))]];
  const text = decodeText(bytes);
  if (text === null) return formats;
  formats.unshift(['Text', text]);
  const json = indentJson(text);
  return json === null ? formats : [['JSON', json], ...formats];
}
