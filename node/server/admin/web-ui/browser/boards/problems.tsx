/** The ensemble's problems, each with its remedy. */
import type { VNode } from 'preact';
import { type Finding, SEVERITY_LABELS } from '../../../../../core/boards/finding.ts';
import { Remedy } from '../../../../../core/boards/remedy.ts';
import { printable } from '../../../../../core/printable.ts';
import { toSentence } from '../parts/format.ts';
import { SEVERITY_TONES } from './health.ts';

export function Problems({ findings }: { readonly findings: readonly Finding[] }): VNode | null {
  if (findings.length === 0) return null;
  return (
    <section class="card problems" aria-label="Problems">
      {findings.map(({ severity, text, ...rendered }) => (
        <div key={text} class="problem">
          <span class={`pill ${SEVERITY_TONES[severity]}`}>{SEVERITY_LABELS[severity]}</span>
          <p>{toSentence(text)}</p>
          {rendered.remedy && renderSteps(Remedy.from({ remedy: '', ...rendered }))}
        </div>
      ))}
    </section>
  );
}

function renderSteps({ lines }: Remedy): VNode[] {
  return lines.flatMap(({ prose, command }) => [
    <p key={prose}>{toSentence(prose)}</p>,
    ...(command === undefined ? [] : [<pre key={command}>{printable(command)}</pre>]),
  ]);
}
