/** One election, from the records of all servers: who won and why, the votes, and the times. */
import type { VNode } from 'preact';
import {
  arrowsOf,
  columnStyle,
  decisionStyle,
  type SequenceDiagram,
} from '../../../../../core/elections/sequence-diagram.ts';
import type { ElectionPart, ElectionStory } from '../../../../../core/elections/story-types.ts';
import { printable } from '../../../../../core/printable.ts';
import type { PeerEvent } from '../../../events/peer-event.ts';
import { openDialog } from '../parts/dialog.tsx';
import { Loaded, useFetch } from '../parts/fetch.tsx';

/** Null unless the event names an election. */
export function electionOpener({ epoch, sid }: PeerEvent): (() => void) | null {
  if (epoch === undefined || sid === undefined) return null;
  return () =>
    openDialog(`The election of epoch ${epoch}`, <Election epoch={epoch} leader={sid} />);
}

function Election({ epoch, leader }: Pick<ElectionStory, 'epoch' | 'leader'>): VNode {
  const result = useFetch<ElectionStory>('election', { epoch: `${epoch}`, leader: `${leader}` });
  return (
    <Loaded result={result}>
      {({ summary, diagram, parts, gaps }) => (
        <div class="election">
          <p class="outcome">{printable(summary)}</p>
          {diagram && <Diagram {...diagram} />}
          {diagram && <p class="quiet">{diagram.caption}</p>}
          <Parts parts={parts.filter(({ isObserver }) => !isObserver)} />
          {gaps.map((gap) => (
            <p key={gap} class="quiet">
              {gap}
            </p>
          ))}
          {parts.some(({ isObserver }) => isObserver) && (
            <details>
              <summary>Observers, which do not vote</summary>
              <Parts parts={parts.filter(({ isObserver }) => isObserver)} />
            </details>
          )}
        </div>
      )}
    </Loaded>
  );
}

function Parts({ parts }: { readonly parts: readonly ElectionPart[] }): VNode {
  return (
    <ul>
      {parts.map(({ name, text }) => (
        <li key={name + text}>
          <b>{name}:</b> {printable(text)}
        </li>
      ))}
    </ul>
  );
}

function Diagram({ parties, steps, absent = [] }: SequenceDiagram): VNode {
  return (
    <section aria-label="Votes" style={{ '--parties': parties.length }}>
      <div class="step">
        <div class="parties">
          {parties.map((name, index) => {
            const label = absent.find(({ party }) => party === index)?.label;
            return (
              <b key={name}>
                {name}
                {label && <small>{label}</small>}
              </b>
            );
          })}
        </div>
      </div>
      {steps.map((step) => (
        <div key={step} class={step.isStressed ? 'step stressed' : 'step'}>
          <div class="lifelines">
            {absent.map(({ party }) => (
              <span key={party} class="absent" style={columnStyle(party, parties)} />
            ))}
            {arrowsOf(step, parties).map(({ direction, style, title }) => (
              <span key={title} class={`arrow ${direction}`} style={style} title={title} />
            ))}
            <span class="decision" style={decisionStyle(step, parties)}>
              {step.label}
            </span>
          </div>
          <p>{printable(step.remark)}</p>
        </div>
      ))}
    </section>
  );
}
