/** Direct multicast DNS over IPv4: one-shot queries, which get a unicast reply (RFC 6762, 6.7). */
import { readAllowedInterfaces } from './avahi.ts';
import { type DnsResponse, RecordType } from './dns-packet.ts';
import { findAddressesNear, isLinkLocal, listInterfaces } from './interfaces.ts';
import { type Destination, queryUdp } from './udp-query.ts';
import { waitFor } from './waiting.ts';

export interface MdnsOptions {
  readonly timeoutMs: number;
  /** Addresses that are also asked by unicast, which passes a stateful firewall. */
  readonly hints?: readonly string[];
  /** Ask only the hints. */
  readonly isUnicast?: boolean;
  /** Let the process exit while the query is pending. */
  readonly isBackground?: boolean;
}

const GROUP = '224.0.0.251';
const PORT = 5353;

/** Names with more labels, such as those in Kubernetes' `cluster.local`, belong to DNS. */
export function isMdnsName(name: string): boolean {
  return /^[\w-]{1,63}\.local\.?$/i.test(name);
}

/**
 * The addresses in the first reply; empty without one. The reply's source comes first: it is the
 * responder's primary address, while the others may float between boards.
 */
export async function queryMdns(name: string, options: MdnsOptions): Promise<string[]> {
  const { timeoutMs, hints = [], isUnicast, isBackground } = options;
  const destinations = [
    ...hints.map((address) => ({ address, port: PORT })),
    ...(isUnicast ? [] : await listGroups()),
  ];
  const question = { name: name.replace(/\.$/, ''), type: RecordType.a };
  const query = queryUdp(question, destinations, { timeoutMs, accepts: acceptorFor(hints) });
  const { answers, source } = (await (isBackground ? query : waitFor(query))) ?? {};
  return [...new Set(answers)].sort((a, b) => Number(b === source) - Number(a === source));
}

/** The `.local` name that the responder at an IPv4 address has now. */
export async function queryMdnsName(address: string, timeoutMs: number): Promise<string | null> {
  const name = `${address.split('.').reverse().join('.')}.in-addr.arpa`;
  const options = { timeoutMs, accepts: acceptorFor([address]) };
  const query = queryUdp({ name, type: RecordType.ptr }, [{ address, port: PORT }], options);
  return (await waitFor(query))?.answers.find(isMdnsName) ?? null;
}

async function listGroups(): Promise<Destination[]> {
  const isAllowed = await readAllowedInterfaces();
  // The kernel lists a link-local address first, but only hosts that have one can reply to it.
  return listInterfaces()
    .filter(({ name, family }) => family === 'IPv4' && isAllowed(name))
    .sort((a, b) => Number(isLinkLocal(a.address)) - Number(isLinkLocal(b.address)))
    .filter(({ name }, index, all) => index === all.findIndex((it) => it.name === name))
    .map(({ address }) => ({ address: GROUP, port: PORT, via: address }));
}

function acceptorFor(asked: readonly string[]): (response: DnsResponse, source: string) => boolean {
  return ({ answers }, source) =>
    answers.length > 0 && (asked.includes(source) || findAddressesNear(source).length > 0);
}
