/** Decides which lines of the inviter's zoo.cfg a joining board takes over. */

import { hasTrait } from '../../../common/config/keys/key-traits.ts';
import { findKnownKey } from '../../../common/config/keys/known-keys.ts';
import type { Settings } from '../../../common/config/settings.ts';
import { isAnyAddress, isLoopbackHost } from '../../../core/zab/membership/client-address.ts';

export function listSharedKeys(settings: Settings): Record<string, string> {
  const entries = Array.from(settings.entries(), ([key, { value }]) => [key, value] as const);
  return Object.fromEntries(entries.filter(([key]) => isShared(key)));
}

/** The values to set on the board `host`. It filters again, rather than trust the sender. */
export function adoptSharedKeys(
  offered: Readonly<Record<string, string>>,
  own: Settings,
  host: string,
): Record<string, string> {
  const adopt = (key: string, value: string): string => {
    // The package's zoo.cfg must not open a plain port in an ensemble that has none.
    if (key === 'clientPort' && value === '0') return value;
    if (hasTrait(key, 'defaultOnly')) return own.text(key) ?? value;
    if (!hasTrait(key, 'listenAddress')) return value;
    const address = value.replace(/^\[|\]$/g, '');
    return own.text(key) ?? (isAnyAddress(address) || isLoopbackHost(address) ? value : host);
  };
  const entries = Object.entries(offered).filter(([key]) => isShared(key));
  return Object.fromEntries(entries.map(([key, value]) => [key, adopt(key, value)]));
}

function isShared(key: string): boolean {
  const isKnown = /^[\w.-]+$/.test(key) && findKnownKey(key) !== undefined;
  return isKnown && !hasTrait(key, 'local');
}
