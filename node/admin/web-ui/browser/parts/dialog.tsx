/** Stacked modal dialogs and their forms. The native `dialog` element handles focus and Escape. */
import { signal } from '@preact/signals';
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { printable } from '../../../../core/printable.ts';
import { refresh } from '../api.ts';
import { ErrorNote } from './fetch.tsx';

interface Entry {
  readonly title: string;
  readonly body: VNode;
}

const TOAST_MS = 4000;
const entries = signal<readonly Entry[]>([]);
const toast = signal('');
let toastTimer = 0;

addEventListener('hashchange', () => {
  entries.value = [];
});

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

function Dialog({ entry }: { readonly entry: Entry }): VNode {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => element.current?.showModal(), []);
  const removeEntry = (): void => {
    entries.value = entries.value.filter((each) => each !== entry);
  };
  return (
    <dialog ref={element} aria-label={entry.title} onClose={removeEntry}>
      <h2>{entry.title}</h2>
      {entry.body}
      <button type="button" class="close" aria-label="Close" onClick={closeDialog}>
        ×
      </button>
    </dialog>
  );
}

interface FormProps {
  readonly action: string;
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
        <button type="button" onClick={onBack ?? closeDialog}>
          {onBack === undefined ? 'Cancel' : 'Back'}
        </button>
        <button type="submit" class={isDangerous ? 'danger' : 'primary'} disabled={isDisabled}>
          {action}
        </button>
      </div>
    </form>
  );
}
