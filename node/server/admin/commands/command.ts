/** The interface of an AdminServer command. */
import type { PeerRuntime } from '../../runtime/peer-runtime.ts';
import type { ServerControl, ServerView } from '../view/view-types.ts';
import type { JsonObject } from './json-text.ts';

export interface AdminCommandContext {
  readonly view: ServerView;
  readonly runtime: PeerRuntime;
  readonly control: ServerControl;
  readonly query: URLSearchParams;
}

export interface Command {
  /** The primary name, then its aliases. */
  readonly names: readonly [string, ...string[]];
  readonly worksWithoutQuorum?: boolean;
  /** Returns the response fields except `command`. Sets `error` only on failure. */
  readonly run: (context: AdminCommandContext) => JsonObject;
}

export function resetCommand(
  names: Command['names'],
  reset: (context: AdminCommandContext) => void,
): Command {
  const run = (context: AdminCommandContext): JsonObject => {
    reset(context);
    return {};
  };
  return { names, run };
}
