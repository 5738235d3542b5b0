/** Checks, normalizes and compares the addresses and networks of `picket allow`. */
import { isIP } from 'node:net';
import { formatAddressBits } from '../../../common/names/interfaces.ts';
import { rangeBits } from '../../../core/tree/acl/ip-match.ts';
import { CommandError } from '../command/command-error.ts';

const FAMILY_LENGTH = 'v4 '.length;
/** The prefix of an IPv4 address in IPv6 notation. */
const MAPPED_BITS = 96;

/** Returns the one spelling of an address or network. Throws CommandError. */
export function normalizeEntry(text: string): string {
  const [, bracketed, plain, prefix] = /^(?:\[(.*)\]|(.*?))(?:\/(\d{1,3}))?$/s.exec(text) ?? [];
  const address = bracketed ?? plain ?? '';
  // Unlike an ACL, this refuses 010.0.0.1, which many programs read as octal.
  const bits = isIP(address) === 0 ? null : rangeBits(address.replace(/%.*/, ''));
  if (bits === null) throw new CommandError(explainInvalid(text));
  const all = bits.slice(FAMILY_LENGTH);
  const offset = all.length === 32 && isIP(address) === 6 ? MAPPED_BITS : 0;
  const length = prefix === undefined ? all.length : Number(prefix) - offset;
  if (length < 0 || length > all.length)
    throw new CommandError(
      `${text}: the prefix length must be ${offset} to ${offset + all.length}`,
    );
  if (length === all.length && !all.includes('1'))
    throw new CommandError(`no machine has the address ${text}; for all, write ${address}/0`);
  if (length === all.length) return formatAddressBits(all);
  const network = `${formatAddressBits(all.slice(0, length).padEnd(all.length, '0'))}/${length}`;
  // `ip address` prints this form, so its user may mean either.
  if (all.includes('1', length))
    throw new CommandError(
      `${text} is ambiguous; write ${formatAddressBits(all)} for one machine, ` +
        `or ${network} for its whole network`,
    );
  return network;
}

/** Whether every address of `inner` is in `outer`. Both must be valid. */
export function covers(outer: string, inner: string): boolean {
  return rangeBits(inner)?.startsWith(rangeBits(outer) ?? '?') === true;
}

function explainInvalid(text: string): string {
  if (['list', 'add', 'remove'].includes(text))
    return `${text} is not an address; use picket allow, allow ADDRESS or allow --remove ADDRESS`;
  if (/^(?=.*[a-z])[a-z\d][\w.-]*$/i.test(text))
    return (
      `${text} is a host name, but servers see only addresses; give its IP address, which ` +
      'picket allow lists once that machine has been refused'
    );
  return (
    `'${text}' is not an address or a network; write one such as 192.168.1.20, 192.168.1.0/24 ` +
    'or fd00::/64, without a port, and separate several with spaces'
  );
}
