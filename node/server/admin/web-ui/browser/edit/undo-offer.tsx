/** The offer to undo a delete, which stays above the tree for as long as the server has a copy. */
import { signal } from '@preact/signals';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { printable } from '../../../../../core/printable.ts';
import { pluralize } from '../../../../../core/quantities.ts';
import { WEB_UI_LIMITS } from '../../limits.ts';
import { currentUser, put } from '../api.ts';
import { announceChange } from '../parts/dialog.tsx';
import { ErrorNote } from '../parts/fetch.tsx';
import { linkTo } from '../route.ts';

interface Offer {
  readonly token: string;
  readonly path: string;
  /** The number of deleted znodes, including the ephemeral ones. */
  readonly count: number;
  readonly ephemeralCount: number;
}

const offer = signal<(Offer & { readonly user: string | null }) | null>(null);
let expiry = 0;

export function offerUndo(next: Offer): void {
  offer.value = { ...next, user: currentUser.value.user };
  clearTimeout(expiry);
  expiry = setTimeout(dismiss, WEB_UI_LIMITS.restoreMs);
}

/** What an undo of a delete leaves out. */
export function unrestoredText(ephemeralCount: number): string {
  const reset = 'Versions, timestamps and sequence counters are reset.';
  if (ephemeralCount === 0) return reset;
  return `${reset} Undo cannot restore ${pluralize(ephemeralCount, 'ephemeral znode')}.`;
}

export function UndoOffer(): VNode | null {
  const { value } = offer;
  return value?.user === currentUser.value.user ? <Note key={value.token} {...value} /> : null;
}

function Note({ token, path, count, ephemeralCount }: Offer): VNode {
  const [error, setError] = useState<Error | null>(null);
  const [isBusy, setBusy] = useState(false);
  const undo = async (): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    try {
      await put('restore', { token });
      dismiss();
      location.hash = linkTo('tree', path);
      announceChange(`Restored ${path}`);
    } catch (cause) {
      setError(cause instanceof Error ? cause : new Error(String(cause)));
    }
    setBusy(false);
  };
  return (
    <section class="note info offer" aria-label="Undo the delete" aria-busy={isBusy}>
      <p>
        <b>Deleted {printable(path)}.</b> Undo recreates{' '}
        {pluralize(count - ephemeralCount, 'znode')} with data and ACLs.{' '}
        {unrestoredText(ephemeralCount)}
      </p>
      <div class="buttons">
        <button type="button" class="primary" onClick={undo}>
          Undo
        </button>
        <button type="button" onClick={dismiss}>
          Dismiss
        </button>
      </div>
      {error !== null && <ErrorNote error={error} />}
    </section>
  );
}

function dismiss(): void {
  offer.value = null;
}
