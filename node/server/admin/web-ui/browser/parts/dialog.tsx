/** Stacked modal dialogs and their forms. Only an explicit choice discards unsaved input. */
import { signal } from '@preact/signals';
import { type ComponentChildren, createContext, type VNode } from 'preact';
import { useContext, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { printable } from '../../../../../core/printable.ts';
import { refresh } from '../api.ts';
import { ErrorNote } from './fetch.tsx';

interface Entry {
  readonly title: string;
  readonly body: VNode;
  isUnsaved?: boolean;
}

const TOAST_MS = 4000;
const entries = signal<readonly Entry[]>([]);
const toast = signal('');
const EntryContext = createContext<Entry | null>(null);
let toastTimer = 0;

addEventListener('hashchange', () => {
  entries.value = entries.value.filter(({ isUnsaved }) => isUnsaved);
});
addEventListener('beforeunload', (event) => {
  if (entries.value.some(({ isUnsaved }) => isUnsaved)) event.preventDefault();
});
// Handling `cancel` is not enough: browsers close a dialog on a second Escape regardless.
addEventListener('keydown', (event) => {
  if (event.key !== 'Escape' || event.isComposing || entries.value.length === 0) return;
  event.preventDefault();
  requestClose();
});

/** While `isUnsaved` is true, the enclosing dialog asks before Escape or × closes it. */
export function useUnsaved(isUnsaved: boolean): void {
  const entry = useContext(EntryContext);
  useLayoutEffect(() => {
    if (entry === null) return;
    entry.isUnsaved = isUnsaved;
    return () => {
      entry.isUnsaved = false;
    };
  }, [isUnsaved]);
}

export function openDialog(title: string, body: VNode): void {
  entries.value = [...entries.value, { title: printable(title), body }];
}

export function closeDialog(): void {
  [...document.querySelectorAll<HTMLDialogElement>('dialog[open]')].at(-1)?.close();
  entries.value = entries.value.slice(0, -1);
}

/** Call after a successful change: closes the dialog, shows a toast and reloads the view. */
export function finishDialog(message: string): void {
  closeDialog();
  announceChange(message);
}

export function announceChange(message: string): void {
  toast.value = printable(message);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => {
    toast.value = '';
  }, TOAST_MS);
  refresh();
}

export function Dialogs(): VNode {
  return (
    <>
      {entries.value.map((entry) => (
        <Dialog key={entry} entry={entry} />
      ))}
      <div role="status">{toast.value !== '' && <p class="toast">{toast.value}</p>}</div>
    </>
  );
}

function requestClose(): void {
  if (!entries.value.at(-1)?.isUnsaved) return closeDialog();
  const discard = (): void => {
    closeDialog();
    closeDialog();
  };
  openDialog(
    'Discard your changes?',
    <Form action="Discard" cancelLabel="Keep editing" isDangerous onSubmit={discard}>
      <p>Your changes have not been saved.</p>
    </Form>,
  );
}

function Dialog({ entry }: { readonly entry: Entry }): VNode {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => element.current?.showModal(), []);
  const removeEntry = (): void => {
    entries.value = entries.value.filter((each) => each !== entry);
  };
  // Handles close requests other than Escape and ×, such as the Back gesture of a phone.
  const onCancel = (event: Event): void => {
    // Ignore the `cancel` event that bubbles up from a file input.
    if (event.target !== element.current || !event.cancelable) return;
    event.preventDefault();
    requestClose();
  };
  return (
    <dialog ref={element} aria-label={entry.title} onCancel={onCancel} onClose={removeEntry}>
      <h2>{entry.title}</h2>
      <EntryContext.Provider value={entry}>{entry.body}</EntryContext.Provider>
      <button type="button" class="close" aria-label="Close" onClick={requestClose}>
        ×
      </button>
    </dialog>
  );
}

interface FormProps {
  readonly action: string;
  /** False outside a dialog. */
  readonly hasCancel?: boolean;
  readonly cancelLabel?: string;
  readonly isDangerous?: boolean;
  readonly isDisabled?: boolean;
  /** If it throws, the form shows the error and stays open. */
  readonly onSubmit: () => void | Promise<void>;
  /** For a second step: replaces Cancel with Back. */
  readonly onBack?: () => void;
  readonly children: ComponentChildren;
}

export function Form(props: FormProps): VNode {
  const { action, isDangerous = false, isDisabled = false, onSubmit, onBack, children } = props;
  const [error, setError] = useState<Error | null>(null);
  const [isBusy, setBusy] = useState(false);
  const form = useRef<HTMLFormElement>(null);
  useLayoutEffect(() => {
    form.current?.querySelector<HTMLElement>('input, textarea, select, .actions button')?.focus();
  }, []);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setError(null);
    try {
      await onSubmit();
    } catch (cause) {
      setError(cause instanceof Error ? cause : new Error(String(cause)));
    }
    setBusy(false);
  };
  return (
    <form ref={form} onSubmit={submit} aria-busy={isBusy}>
      {children}
      {error !== null && <ErrorNote error={error} />}
      <div class="actions">
        {props.hasCancel !== false && (
          <button type="button" onClick={onBack ?? closeDialog}>
            {onBack === undefined ? (props.cancelLabel ?? 'Cancel') : 'Back'}
          </button>
        )}
        <button type="submit" class={isDangerous ? 'danger' : 'primary'} disabled={isDisabled}>
          {action}
        </button>
      </div>
    </form>
  );
}
