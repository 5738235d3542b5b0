/** Compares this board's zoo.cfg with what the running servers have read. */

import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import type { Values } from '../../management/board/local-board.ts';
import { findLocalServer } from '../../management/board/local-server.ts';
import {
  type Agreement,
  comparerOf,
  findPendingChange,
  type PendingChange,
} from '../../management/board/running-settings.ts';
import { checkStoredMembers } from '../../management/checks/member-findings.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { boardAccessOf } from '../../management/connection/board-access.ts';
import { resolveTarget } from '../../management/connection/target.ts';
import { hasResponded, surveyEnsemble } from '../../management/members/survey.ts';

export interface RunningServer {
  readonly sid: number;
  readonly host: string;
  /** The keys that it has read. */
  readonly keys: readonly string[];
  /** Why a comparison can have the result `unknown`. */
  readonly obstacle: string;
  readonly compare: (key: string) => Agreement;
  /** Only for this board's server. */
  readonly pending?: PendingChange | undefined;
}

/** All members, including this board's server. */
export async function surveySettings(read: ConfigReadResult): Promise<RunningServer[]> {
  const config = await checkStoredMembers(read);
  const context = { opensSession: false, board: boardAccessOf(config), warn: () => undefined };
  const target = await resolveTarget({}, context).catch((error: unknown) => {
    if (!(error instanceof CommandError)) throw error;
  });
  const local = findLocalServer({ ...read, config }, undefined);
  const { members, own, views } = await surveyEnsemble(local, target?.hosts[0], []);
  const all = members.length > 0 ? members : [{ sid: config.sid, host: 'localhost', contact: own }];
  return all.map(({ sid, host, contact }) => {
    const view = views.get(sid);
    let obstacle = 'it does not respond';
    if (contact === undefined) obstacle = 'its address or client port is unknown';
    else if (view !== undefined) obstacle = 'that needs sudo, and the same random cluster key';
    else if (hasResponded(contact)) obstacle = 'it does not report its settings';
    const keys = Object.keys(view?.lines ?? {});
    const pending = sid === config.sid ? findPendingChange(config, view) : undefined;
    return { sid, host, keys, obstacle, pending, compare: comparerOf(read.config, view) };
  });
}

/**
 * Names the servers that may differ in `keys`, and the commands that would give them `values`. A
 * change is pasted whole, also where it could not be compared, as its keys may need each other.
 */
export function describeOthers(
  servers: readonly RunningServer[],
  keys: readonly string[],
  values: Values,
  scope: 'whole' | 'differing',
): string[] {
  const groups = new Map<string, string[]>();
  for (const { sid, host, obstacle, compare } of servers) {
    const differing = keys.filter((key) => compare(key) === 'differs');
    const isUnknown = keys.some((key) => compare(key) === 'unknown');
    if (differing.length === 0 && !isUnknown) continue;
    const pasted = Object.entries(values).filter(
      ([key]) => scope === 'whole' || differing.includes(key),
    );
    const set = pasted.flatMap(([key, it]) => (it === null ? [] : shellQuote(`${key}=${it}`)));
    const unset = pasted.flatMap(([key, it]) => (it === null ? key : []));
    const commands = Object.entries({ set, unset })
      .filter(([, words]) => words.length > 0)
      .map(([action, words]) => `  sudo picket config ${action} ${words.join(' ')}`);
    const extent = differing.length > 0 ? 'fully ' : '';
    const names = [
      differing.length > 0 && `${host} (server ${sid}) still differs in ${differing.join(', ')}.`,
      isUnknown && `${host} (server ${sid}) could not be ${extent}compared: ${obstacle}.`,
    ].filter((it) => it !== false);
    const group = commands.join('\n');
    groups.set(group, [...(groups.get(group) ?? []), ...names]);
  }
  const heading = scope === 'whole' ? 'Run there:' : "To give them this board's values, run there:";
  return [...groups].flatMap(([commands, names]) =>
    commands === '' ? names : [...names, heading, ...commands.split('\n')],
  );
}
