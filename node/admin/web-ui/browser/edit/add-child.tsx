/** The dialog that creates a znode. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { childPath } from '../../../../core/tree/path.ts';
import { put } from '../api.ts';
import { Form, finishDialog } from '../parts/dialog.tsx';
import { Field, TextField } from '../parts/fields.tsx';

export function AddChild({ parent }: { readonly parent: string }): VNode {
  const [name, setName] = useState('');
  const [text, setText] = useState('');
  const submit = async (): Promise<void> => {
    if (name.includes('/'))
      throw new Error('A name cannot contain a slash. Create one level at a time');
    const path = childPath(parent, name);
    await put('znode', { path }, { text });
    finishDialog(`Created ${path}`);
  };
  return (
    <Form action="Create" onSubmit={submit}>
      <Field label="Name" value={name} onInput={setName} />
      <TextField label="Data" value={text} onInput={setText} />
      <p class="quiet">The new znode is persistent and inherits the ACL of its parent.</p>
    </Form>
  );
}
