/** The age, lease and metadata of a service instance. */
import type { VNode } from 'preact';
import { fieldsOf } from '../../../../../common/formats/json.ts';
import { printable } from '../../../../../core/printable.ts';
import type { InstanceDetails } from '../../../../isos/api-types.ts';
import { SessionLink } from '../parts/session-link.tsx';
import { Ago } from '../parts/time.tsx';

/** Limits on the metadata shown here. The tree view of the instance's znode shows all of it. */
const FIELDS_MAX = 12;
const FIELD_CHARS_MAX = 80;

export function Lifetime({ createdAtMs, session, timeoutMs, isLease }: InstanceDetails): VNode {
  const seconds = (timeoutMs ?? 0) / 1000;
  return (
    <p class="quiet">
      Registered <Ago timeMs={createdAtMs} /> ·{' '}
      {session === null ? (
        'permanent'
      ) : (
        <>
          <span>{`${isLease ? 'lease' : 'timeout'} of ${seconds} s`}</span> · session{' '}
          <SessionLink id={session} />
        </>
      )}
    </p>
  );
}

export function Metadata({ data }: { readonly data: unknown }): VNode | null {
  const fields = flatten(data);
  if (fields.length === 0) return null;
  const clip = (text: string): string =>
    printable(text.length > FIELD_CHARS_MAX ? `${text.slice(0, FIELD_CHARS_MAX)}…` : text);
  return (
    <ul class="metadata" aria-label="Metadata">
      {fields.slice(0, FIELDS_MAX).map(([name, value], index) => (
        <li key={index}>
          <span>{clip(name)}</span>{' '}
          {clip(typeof value === 'string' ? value : JSON.stringify(value))}
        </li>
      ))}
      {fields.length > FIELDS_MAX && <li>{fields.length - FIELDS_MAX} more</li>}
    </ul>
  );
}

/**
 * Unwraps Curator's payload. For Spring's payload, only `metadata` is shown, because its other
 * fields repeat the entry's path.
 */
function flatten(data: unknown): [name: string, value: unknown][] {
  const { payload, ...own } = fieldsOf(data);
  const { '@class': className, ...fields } = fieldsOf(payload);
  if (className === undefined) return Object.entries(fieldsOf(data));
  const isSpring = typeof className === 'string' && className.endsWith('.ZookeeperInstance');
  const { metadata } = fields;
  return [...Object.entries(own), ...Object.entries(isSpring ? fieldsOf(metadata) : fields)];
}
