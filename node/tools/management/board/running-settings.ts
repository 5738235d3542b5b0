/** Compares a zoo.cfg with what a running server has read. */
import { isDeepStrictEqual } from 'node:util';
import { NOT_SET, SET, sharedSettings } from '../../../common/config/config-text.ts';
import { hasTrait, isCompared } from '../../../common/config/keys/key-traits.ts';
import { linePrints } from '../../../common/config/line-prints.ts';
import { readConfig } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { boardCommand } from '../../../common/config/remedies.ts';
import { CLUSTER_KEY } from '../../../common/config/secret-file.ts';
import type { BrdsResponse } from '../../../server/admin/words/boards.ts';
import { setLines } from './config-editor.ts';

export type Agreement = 'same' | 'differs' | 'unknown';

export interface PendingChange {
  readonly keys: readonly string[];
  /** Puts them into effect. */
  readonly command: string;
  /** The quorum needs this server, even with all others online. */
  readonly causesOutage: boolean;
}

/** What this board's server, whose report is `view`, would read differently after a restart. */
export function findPendingChange(
  config: PeerConfig,
  view: BrdsResponse | undefined,
): PendingChange | undefined {
  if (view === undefined) return undefined;
  const running = view.settings;
  const written = sharedSettings(config);
  const compare = comparerOf(config, view);
  const all = Object.keys({ ...linePrints(config), ...view.lines, ...written, ...running });
  const keys = all.filter((key) => {
    if (!hasTrait(key, 'member')) return compare(key) === 'differs';
    // The members of a reconfiguration are in the journal, which may be unreadable.
    return view.reconfigured === undefined && running[key] !== written[key];
  });
  if (keys.length === 0) return undefined;
  const voters = view.boards.filter(({ isObserver }) => !isObserver);
  const causesOutage = voters.length < 3 && voters.some(({ sid }) => sid === view.askedSid);
  const command = boardCommand(config, causesOutage ? 'restart --force' : 'restart');
  return { keys, command, causesOutage };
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
    const [own, other] = [effective[key], view?.settings[key]];
    if (other === undefined) {
      // A server reports the bridge's settings only if it has a bridge.
      const lacksBridge =
        view?.settings['picket.mqtt.url'] === NOT_SET && config.mqtt !== undefined;
      return lacksBridge && key.startsWith('picket.mqtt.') ? 'differs' : 'unknown';
    }
    if (own !== other) return 'differs';
    return own === SET ? 'unknown' : 'same';
  };
}

function hasDefaultValue(config: PeerConfig, key: string): boolean {
  const bytes = Buffer.from(config.fileText?.reveal() ?? '');
  const [withKey, without] = [bytes, setLines(bytes, { [key]: null })].map(
    (it) => readConfig(it.toString(), { file: config.file }).config,
  );
  return isDeepStrictEqual(withKey, without);
}
