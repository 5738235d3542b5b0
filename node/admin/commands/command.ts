/** What a command of the AdminServer is, and what it is given. */
import type { PeerRuntime } from '../../runtime/peer-runtime.ts';
import type { ServerControl, ServerView } from '../view/view-types.ts';
import type { JsonObject } from './json-text.ts';

export interface Call {
  readonly view: ServerView;
  readonly runtime: PeerRuntime;
  readonly control: ServerControl;
  readonly query: URLSearchParams;
}

export interface Command {
  /** The primary name, then its aliases. */
  readonly names: readonly [string, ...string[]];
  readonly answersWithoutQuorum?: boolean;
  /** The keys of the answer but `command`; `error` only where there is one. */
  readonly run: (call: Call) => JsonObject;
}

/** A command that sets statistics back and has nothing to tell. */
export function resetCommand(names: Command['names'], reset: (call: Call) => void): Command {
  return {
    names,
    run: (call) => {
      reset(call);
      return {};
    },
  };
}
