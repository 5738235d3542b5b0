/** Decides which lines of the inviter's zoo.cfg a joining board takes over. */
import { findKnownKey } from '../../config/keys/known-keys.ts';
import type { Settings } from '../../config/settings.ts';
import { isAnyAddress, isLoopbackHost } from '../../core/zab/membership/client-address.ts';

/** These describe one board's disks and hardware, or are written separately. */
const LOCAL_KEYS = [
  /^(dataDir|dataLogDir|dynamicConfigFile|peerType|forceSync)$|^(server|group|weight)\./,
  /^picket\.(domain|power|journal|flash|supervisor)\./,
  /^picket\.(ups|mainsLost|trial|host\.poweroff|voters\.eligible|cluster\.\w+File)$/,
];
const LISTEN_ADDRESS = /(PortAddress|serverAddress|httpHost)$/;
/** For ports, files and the passwords of stores, the inviter's value is only a default. */
const DEFAULT_ONLY = /(port|File|Store\.\w+)$/i;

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
    if (DEFAULT_ONLY.test(key)) return own.text(key) ?? value;
    if (!LISTEN_ADDRESS.test(key)) return value;
    const address = value.replace(/^\[|\]$/g, '');
    return own.text(key) ?? (isAnyAddress(address) || isLoopbackHost(address) ? value : host);
  };
  const entries = Object.entries(offered).filter(([key]) => isShared(key));
  return Object.fromEntries(entries.map(([key, value]) => [key, adopt(key, value)]));
}

function isShared(key: string): boolean {
  const isKnown = /^[\w.-]+$/.test(key) && findKnownKey(key) !== undefined;
  return isKnown && !LOCAL_KEYS.some((pattern) => pattern.test(key));
}
