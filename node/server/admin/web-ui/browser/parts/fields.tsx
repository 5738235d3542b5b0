/** Labeled inputs. Autocorrect is off, because names and data are not prose. */
import type { VNode } from 'preact';

export const VERBATIM = { autocapitalize: 'off', autocorrect: 'off', spellcheck: false } as const;

interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
  readonly autocomplete?: 'username' | 'current-password' | 'new-password';
}

export function Field({ label, value, onInput, autocomplete }: FieldProps): VNode {
  const type: object = autocomplete?.endsWith('password') ? { type: 'password' } : {};
  return (
    <label class="field">
      {label}
      <input
        {...VERBATIM}
        {...type}
        required
        autocomplete={autocomplete ?? 'off'}
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </label>
  );
}

export function TextField({ label, value, onInput }: FieldProps): VNode {
  return (
    <label class="field">
      {label}
      <textarea
        {...VERBATIM}
        rows={10}
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </label>
  );
}

interface FileFieldProps {
  readonly label: string;
  readonly onChoose: (file: File | undefined) => void;
}

export function FileField({ label, onChoose }: FileFieldProps): VNode {
  return (
    <label class="field">
      {label}
      <input type="file" onChange={(event) => onChoose(event.currentTarget.files?.[0])} />
    </label>
  );
}
