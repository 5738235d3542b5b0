/** The dialog that deletes a znode with all below it, after it has said how many that are. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { printable } from '../../../../core/printable.ts';
import { parentOf } from '../../../../core/tree/path.ts';
import type { SubtreeCount } from '../../answers.ts';
import { refresh, remove } from '../api.ts';
import { Shown, useAnswer } from '../parts/answer.tsx';
import { Form, finish } from '../parts/dialog.tsx';
import { Field } from '../parts/fields.tsx';
import { PathList } from '../parts/path-list.tsx';
import { counted } from '../parts/words.ts';
import { linkTo } from '../route.ts';

export function DeleteSubtree({ path }: { readonly path: string }): VNode {
  const answer = useAnswer<SubtreeCount>('count', { path });
  const [typed, setTyped] = useState('');
  const submit = async (zxid: string): Promise<void> => {
    await remove('subtree', { path, zxid }).catch((error) => {
      // The dialog counts again, and asks again.
      setTyped('');
      refresh();
      throw error;
    });
    location.hash = linkTo('tree', parentOf(path));
    finish(`Deleted ${path}`);
  };
  return (
    <Shown answer={answer}>
      {({ count, ephemerals, isUndoable, endsLogin, zxid }) => (
        <Form
          action={`Delete ${counted(count, 'znode')}`}
          isDangerous
          isDisabled={count > 1 && printable(typed) !== printable(path)}
          onSubmit={() => submit(zxid)}
        >
          <p>
            {count === 1
              ? 'This znode has no children.'
              : `This deletes the znode and the ${counted(count - 1, 'znode')} below it.`}
          </p>
          {endsLogin && (
            <p class="note warn">
              No ACL elsewhere names you. After this delete you cannot log in, or undo it.
            </p>
          )}
          {!isUndoable && (
            <p class="note warn">
              Undo cannot bring all of it back: it is more than the server remembers, or you may not
              create all of it. Use Export first to keep a copy.
            </p>
          )}
          {ephemerals.length > 0 && (
            <p class="note warn">
              Running clients own {counted(ephemerals.length, 'ephemeral znode')} here. They may
              lose a lock or a registration, and that cannot be undone.
            </p>
          )}
          <PathList paths={ephemerals} />
          {count > 1 && (
            <Field label={`Type ${printable(path)} to confirm`} value={typed} onInput={setTyped} />
          )}
        </Form>
      )}
    </Shown>
  );
}
