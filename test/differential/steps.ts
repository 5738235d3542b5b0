/** The steps of a run. Each acts on one slot (a session). */
import type { Request } from './fields.ts';
import { requestText } from './operations.ts';

export type Step =
  /** Multiple requests are pipelined. */
  | {
      readonly kind: 'requests';
      readonly slot: number;
      readonly requests: readonly Request[];
    }
  /** Drops the connection and resumes the session on a new one. */
  | { readonly kind: 'reconnect'; readonly slot: number }
  /** Resumes the session while the old connection is still open. */
  | { readonly kind: 'steal'; readonly slot: number }
  /** Moves the session to the next server, then writes on the old connection. */
  | { readonly kind: 'move'; readonly slot: number }
  /** Another client opens and closes a session. */
  | {
      readonly kind: 'stranger';
      readonly slot: number;
      readonly timeoutMs: number;
      readonly passwordHex: string | null;
      /** The last byte of a connect request, which old clients do not send. */
      readonly readOnlyHex: '' | '00' | '01';
    }
  /**
   * Another client tries to resume the session and must be rejected: it has a wrong password
   * (`password`), an unknown session id (`unknown`), or a zxid that the server has not reached
   * (`ahead`).
   */
  | {
      readonly kind: 'impostor';
      readonly slot: number;
      readonly how: 'password' | 'unknown' | 'ahead';
    };

export function requestCount(step: Step): number {
  return step.kind === 'requests' ? step.requests.length : 1;
}

export function stepText(step: Step): string {
  return `slot ${step.slot}: ${describeStep(step)}`;
}

function describeStep(step: Step): string {
  switch (step.kind) {
    case 'requests':
      return step.requests.map(requestText).join(' + ');
    case 'impostor':
      return `impostor (${step.how})`;
    case 'stranger':
      return `stranger (${step.timeoutMs} ms, ${step.passwordHex}, ${step.readOnlyHex})`;
    default:
      return step.kind;
  }
}
