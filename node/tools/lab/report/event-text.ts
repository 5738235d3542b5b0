/** Formats run events as sentences, for the terminal and the report's event list. */
import type { Effect, Phase, RunEvent } from '../record.ts';
import { BOARD_STATE_LABELS, formatElapsed, type Tone, toSentence } from './format.ts';
import type { EventOf } from './spans.ts';

export const PHASE_LABELS: Readonly<Record<Phase, string>> = {
  starting: 'starting the boards',
  running: 'running the scenario',
  settling: 'the steps are over; waiting for the boards to catch up',
  judging: 'checking the guarantees',
};

const EFFECT_TONES: Readonly<Record<Effect, Tone>> = {
  'majority lost': 'warning',
  'majority back': 'good',
  'writes stop': 'warning',
  'writes go on': 'good',
  rejoined: 'good',
};

export function describeEvent(event: RunEvent): string {
  return toSentence(describeClause(event));
}

/** Whether the event appears in the short event list. */
export function isKeyEvent(event: RunEvent): boolean {
  if (event.type === 'board')
    return (event.state === 'leading' && event.detail !== 'deposed') || isUnrequestedExit(event);
  if (event.type === 'client') return event.state === 'expired';
  return event.type !== 'phase';
}

/** Whether a server exited without being stopped by the lab. */
export function isUnrequestedExit(event: RunEvent): boolean {
  return event.type === 'board' && event.state === 'stopped' && event.detail !== undefined;
}

export function stateText({ state, detail }: EventOf<'board'>): string {
  if (detail === 'deposed') return 'still claims to lead';
  return state === 'silent' && detail === 'starting' ? 'is starting' : BOARD_STATE_LABELS[state];
}

export function toneOf(event: RunEvent): Tone {
  const { type } = event;
  if (type === 'fault' || isUnrequestedExit(event)) return 'bad';
  if (type === 'repair') return 'good';
  if (type === 'effect') return EFFECT_TONES[event.effect];
  return type === 'not tried' ? 'warning' : 'plain';
}

function describeClause(event: RunEvent): string {
  switch (event.type) {
    case 'phase':
      return PHASE_LABELS[event.phase];
    case 'board': {
      const { board, state, epoch, detail } = event;
      const term = state === 'leading' && epoch !== undefined ? ` in epoch ${epoch}` : '';
      if (isUnrequestedExit(event)) return `board ${board} stops by itself, with ${detail}`;
      return `board ${board} ${stateText(event)}${term}`;
    }
    case 'fault':
    case 'repair':
      if (event.personMs === undefined) return event.text;
      return `${event.text}, by hand, ${formatElapsed(event.personMs)} after the prompt`;
    case 'not tried':
      return event.text;
    case 'client': {
      const descriptions = {
        connected: `connects to board ${event.board ?? '?'}`,
        disconnected: 'loses its connection',
        expired: 'loses its session',
        closed: 'disconnects',
      };
      return `${event.client} ${descriptions[event.state]}`;
    }
    case 'log':
      return event.subject === 'voters'
        ? event.text
        : `board ${event.board} reports: ${event.text}`;
    case 'voters':
      return `the voters are boards ${event.voters.join(', ')}`;
    case 'effect':
    case 'note':
      return event.text;
  }
}
