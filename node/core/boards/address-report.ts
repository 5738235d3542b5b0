/** The addresses that a server reports for its board. No view of the ensemble shows them. */
import { addressBits } from '../tree/acl/ip-match.ts';

export interface AddressReport {
  readonly addresses: readonly string[];
  /** This server needs the others' addresses. */
  readonly isClosed: boolean;
}

export const BOARD_ADDRESSES_MAX = 32;
/** The longest IPv6 address. */
const ADDRESS_CHARS_MAX = 45;

/**
 * The valid addresses in an untrusted list, in a fixed order. If there are too many, link-local
 * IPv6 addresses are dropped first, and IPv4 addresses last.
 */
export function pickAddresses(list: readonly unknown[]): string[] {
  const valid = list.filter(
    (it): it is string =>
      typeof it === 'string' && it.length <= ADDRESS_CHARS_MAX && addressBits(it) !== null,
  );
  const rank = (it: string): number => Number(it.includes(':')) + Number(it.startsWith('fe80:'));
  return [...new Set(valid)]
    .sort()
    .sort((a, b) => rank(a) - rank(b))
    .slice(0, BOARD_ADDRESSES_MAX);
}
