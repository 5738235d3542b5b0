/** Compares this board's zoo.cfg with what the running servers have read. */
import { isDeepStrictEqual } from 'node:util';
import type { BrdsResponse } from '../../admin/words/boards.ts';
import { NOT_SET, SET, sharedSettings } from '../../config/config-text.ts';
import { isCompared } from '../../config/keys/key-traits.ts';
import { linePrints } from '../../config/line-prints.ts';
import { type ConfigReadResult, readConfig } from '../../config/load-config.ts';
import type { PeerConfig } from '../../config/peer-config.ts';
import { CLUSTER_KEY } from '../../config/secret-file.ts';
import { shellQuote } from '../../formats/shell-quote.ts';
import { setLines } from '../../management/board/config-editor.ts';
import type { Values } from '../../management/board/local-board.ts';
import { findLocalServer } from '../../management/board/local-server.ts';
import { checkStoredMembers } from '../../management/checks/member-findings.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { boardAccessOf } from '../../management/connection/board-access.ts';
import { resolveTarget } from '../../management/connection/target.ts';
import { hasResponded, surveyEnsemble } from '../../management/members/survey.ts';

export type Agreement = 'same' | 'differs' | 'unknown';

export interface RunningServer {
  readonly sid: number;
  readonly host: string;
  /** The keys that it has read. */
  readonly keys: readonly string[];
  /** Why a comparison can have the result `unknown`. */
  readonly obstacle: string;
  readonly compare: (key: string) => Agreement;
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
    else if (view?.lines !== undefined)
      obstacle = 'that needs sudo, and the same random cluster key';
    else if (hasResponded(contact)) obstacle = 'its version reports only some settings';
    const keys = Object.keys(view?.lines ?? {});
    return { sid, host, keys, obstacle, compare: comparerOf(read.config, view) };
  });
}

export function comparerOf(
  config: PeerConfig,
  view: Pick<BrdsResponse, 'lines' | 'settings'> | undefined,
): (key: string) => Agreement {
  const theirs = view?.lines;
  const ours = linePrints(config);
  const sharesKey = (ours[CLUSTER_KEY.key] ?? SET) === (theirs?.[CLUSTER_KEY.key] ?? SET);
  const effective = sharedSettings(config);
  return (key) => {
    if (theirs !== undefined && isCompared(key)) {
      const [own, other] = [ours[key], theirs[key]];
      if (other === undefined)
        return own === undefined || hasDefaultValue(config, key) ? 'same' : 'differs';
      if (own === undefined) return 'differs';
      if (sharesKey && own !== other) return 'differs';
      if (sharesKey && own !== SET) return 'same';
    }
    const [own, other] = [effective[key], view?.settings?.[key]];
    if (other === undefined) {
      // A server reports the bridge's settings only if it has a bridge.
      const lacksBridge =
        view?.settings?.['picket.mqtt.url'] === NOT_SET && config.mqtt !== undefined;
      return lacksBridge && key.startsWith('picket.mqtt.') ? 'differs' : 'unknown';
    }
    if (own !== other) return 'differs';
    return own === SET ? 'unknown' : 'same';
  };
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

function hasDefaultValue(config: PeerConfig, key: string): boolean {
  const bytes = Buffer.from(config.fileText?.reveal() ?? '');
  const [withKey, without] = [bytes, setLines(bytes, { [key]: null })].map(
    (it) => readConfig(it.toString(), { file: config.file }).config,
  );
  return isDeepStrictEqual(withKey, without);
}
