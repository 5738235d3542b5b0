/**
 * The data editor dialog: edit, review the diff, then save conditionally on the version that was
 * read. On a conflict it shows the other change and keeps the user's input.
 */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { jsonSyntaxError } from '../../../../http/json-syntax-error.ts';
import type { Content, ZnodeResponse } from '../../api-types.ts';
import { textOf } from '../../content.ts';
import { WEB_UI_LIMITS } from '../../limits.ts';
import { ApiError, get, put } from '../api.ts';
import { type Bytes, base64Of, gzip, readAll, utf8Of } from '../data/bytes.ts';
import { hexOf, indentedJson, parseHex } from '../data/data-format.ts';
import { Diff } from '../data/diff.tsx';
import { type Unpacked, useUnpacked } from '../data/unpacked.ts';
import { Form, finish } from '../parts/dialog.tsx';
import { Loaded, useFetch } from '../parts/fetch.tsx';
import { FileField, TextField } from '../parts/fields.tsx';
import { sizeText } from '../parts/format.ts';

export function EditData({ path }: { readonly path: string }): VNode {
  const answer = useFetch<ZnodeResponse>('znode', { path });
  const data = useUnpacked(answer.value ?? {});
  return <Loaded answer={answer}>{(read) => data && <Editor read={read} {...data} />}</Loaded>;
}

function Editor({ read, stored, bytes }: Unpacked & { readonly read: ZnodeResponse }): VNode {
  const notation = useMemo(() => notationOf(bytes), [bytes]);
  const [text, setText] = useState(notation.text);
  const [file, setFile] = useState<File>();
  const [draft, setDraft] = useState<Content | null>(null);
  const [latest, setLatest] = useState(read);
  const { path, version, czxid } = latest;

  const review = async (): Promise<void> => {
    if (file === undefined) {
      const typed = notation.parse(text);
      return setDraft({ base64: base64Of(bytes === stored ? typed : await gzip(typed)) });
    }
    if (file.size > WEB_UI_LIMITS.subtreeBytesMax) {
      throw new Error(`A file of ${sizeText(file.size)} is too large for a znode`);
    }
    setDraft({ base64: base64Of(await readAll(file)) });
  };
  const save = async (): Promise<void> => {
    try {
      await put('data', { path, version, czxid }, draft);
      finish(`Saved ${path}`);
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 409)) throw error;
      setLatest(await get<ZnodeResponse>('znode', { path }));
    }
  };
  const back = (): void => {
    setDraft(null);
    setFile(undefined);
  };

  const indented = indentedJson(text);
  if (draft === null) {
    return (
      <Form key="type" action="Review" onSubmit={review}>
        <TextField label={notation.label} value={text} onInput={setText} />
        {indentedJson(notation.text) !== null && (
          <div class="buttons">
            <button
              type="button"
              disabled={indented === null}
              onClick={() => setText(indented ?? text)}
            >
              Indent JSON
            </button>
          </div>
        )}
        <FileField label="Or upload a file" onChoose={setFile} />
      </Form>
    );
  }
  const isConflict = latest.mzxid !== read.mzxid;
  const breaksJson = !file && indentedJson(notation.text) !== null && indented === null;
  return (
    <Form
      key={latest.mzxid}
      action={isConflict ? 'Overwrite' : 'Save'}
      isDangerous={isConflict}
      onSubmit={save}
      onBack={back}
    >
      {isConflict && (
        <>
          <p class="note warn" role="alert">
            Not saved: someone else has changed this znode since you opened it.
          </p>
          <h3>Their change</h3>
          <Diff before={dataOf(read)} after={dataOf(latest)} />
        </>
      )}
      <h3>Your change</h3>
      <Diff before={dataOf(latest)} after={draft} />
      {breaksJson && (
        <p class="note warn">
          The new data is no longer valid JSON: {jsonSyntaxError(text) ?? 'not an object or array'}.
        </p>
      )}
    </Form>
  );
}

function dataOf({ acl: _, ...content }: ZnodeResponse): Content {
  return content;
}

interface Notation {
  readonly label: string;
  readonly text: string;
  readonly parse: (text: string) => Bytes;
}

/** A textarea normalizes line endings to LF, so text with mixed endings is edited as hex. */
function notationOf(bytes: Bytes): Notation {
  const text = textOf(bytes);
  const lineEnds = new Set(text?.match(/\r\n|\r|\n/g));
  if (text === null || lineEnds.size > 1) {
    return { label: 'Data (hex)', text: hexOf(bytes), parse: parseHex };
  }
  const [lineEnd = '\n'] = lineEnds;
  const parse = (typed: string): Bytes => utf8Of(typed.replaceAll('\n', lineEnd));
  return { label: 'Data', text: text.replaceAll(lineEnd, '\n'), parse };
}
