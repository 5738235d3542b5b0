/** The dialog that deletes a subtree. It shows the number of znodes first. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { printable } from '../../../../../core/printable.ts';
import { pluralize } from '../../../../../core/quantities.ts';
import { isInSubtree, parentOf } from '../../../../../core/tree/path.ts';
import type { DeleteResponse, SubtreeCount } from '../../api-types.ts';
import { undoTokenOf } from '../../undo-token.ts';
import { refresh, remove, TRANSIENT_STATUSES } from '../api.ts';
import { Form } from '../parts/dialog.tsx';
import { Loaded, useFetch } from '../parts/fetch.tsx';
import { Field } from '../parts/fields.tsx';
import { PathList } from '../parts/path-list.tsx';
import { linkTo, route } from '../route.ts';
import { offerUndo } from './undo-offer.tsx';

export function DeleteSubtree({ path }: { readonly path: string }): VNode {
  const result = useFetch<SubtreeCount>('count', { path });
  const [typed, setTyped] = useState('');
  /** The ephemeral znodes that the user agreed to delete. A recount may find others. */
  const [agreedTo, setAgreedTo] = useState('');
  const ephemeralList = result.value?.ephemerals.join('\n') ?? '';
  const isAgreed = agreedTo === ephemeralList || ephemeralList === '';
  const submit = async (zxid: string, ephemeralCount: number): Promise<string> => {
    const query = { path, zxid, keep: 'true' };
    const { token } = await remove<DeleteResponse>('subtree', query).catch((error) => {
      // The offer appears only if the server has a copy, that is, if the delete took effect.
      if (TRANSIENT_STATUSES.includes(error.status))
        offerUndo({ token: undoTokenOf(path, zxid), path, ephemeralCount });
      // The subtree may have changed, so recount it and ask for confirmation again.
      setTyped('');
      refresh();
      throw error;
    });
    if (token !== undefined) offerUndo({ token, path, ephemeralCount });
    if (isInSubtree(route.value.path, path)) location.hash = linkTo('tree', parentOf(path));
    return `Deleted ${path}`;
  };
  return (
    <Loaded result={result}>
      {({ count, ephemerals, isUndoable, isRestorable, endsLogin, zxid }) => (
        <Form
          action={`Delete ${pluralize(count, 'znode')}`}
          isDangerous
          isDisabled={count > 1 && (!isAgreed || printable(typed) !== printable(path))}
          onSubmit={() => submit(zxid, ephemerals.length)}
        >
          <p>
            {count === 1
              ? 'This znode has no children.'
              : `This deletes the znode and its ${pluralize(count - 1, 'descendant')}.`}
          </p>
          {endsLogin && (
            <p class="note warn">
              No other ACL names your user. After this delete, you cannot log in or undo it.
            </p>
          )}
          {!isUndoable && (
            <p class="note warn">
              {isRestorable
                ? 'The subtree is too large for the history. Undo works only immediately.'
                : 'This cannot be fully undone: the subtree is too large, or you lack permission ' +
                  'to recreate all of it. Export it first to keep a copy.'}
            </p>
          )}
          {ephemerals.length > 0 && (
            <p class="note warn">
              Active clients own {pluralize(ephemerals.length, 'ephemeral znode')} here. A lock
              passes to the next client while its holder may still be working, and a registration is
              lost. This cannot be undone.
            </p>
          )}
          <PathList paths={ephemerals} />
          {count > 1 && ephemerals.length > 0 && (
            <label class="check">
              <input
                type="checkbox"
                checked={isAgreed}
                onChange={() => setAgreedTo(isAgreed ? '' : ephemeralList)}
              />
              Also delete locks and other ephemeral znodes
            </label>
          )}
          {count > 1 && (
            <Field label={`Type ${printable(path)} to confirm`} value={typed} onInput={setTyped} />
          )}
        </Form>
      )}
    </Loaded>
  );
}
