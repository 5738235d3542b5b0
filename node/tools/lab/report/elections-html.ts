/** Renders the elections of a run, each with its sentence, vote diagram and times. */
import type { ElectionPart } from '../../../core/elections/story-types.ts';
import type { RunElection } from '../record.ts';
import { renderSequenceDiagram } from './figure-html.ts';
import { formatRunTime } from './format.ts';
import { type Html, html } from './html.ts';

/** The earlier ones are collapsed. */
const OPEN_MAX = 2;

export function renderElections(elections: readonly RunElection[]): Html[] {
  return elections.map(({ atMs, epoch, summary, diagram, parts, gaps }, index) => {
    const isOpen = index >= elections.length - OPEN_MAX;
    const observers = parts.filter(({ isObserver }) => isObserver);
    return html`<details class="election"${isOpen && ' open'}>
      <summary><span class="soft">${formatRunTime(atMs)}, epoch ${epoch}:</span>
        <b>${summary}</b></summary>
      ${
        diagram !== null &&
        html`${renderSequenceDiagram(diagram)}<p class="lines">${diagram.caption}</p>`
      }
      <ul class="lines">
        ${parts.filter(({ isObserver }) => !isObserver).map(renderPart)}
        ${gaps.map((gap) => html`<li>${gap}</li>`)}
      </ul>
      ${
        observers.length > 0 &&
        html`<details><summary>Observers, which do not vote</summary>
        <ul class="lines">${observers.map(renderPart)}</ul></details>`
      }
    </details>`;
  });
}

function renderPart({ name, text }: ElectionPart): Html {
  return html`<li><b>${name}:</b> ${text}</li>`;
}
