/**
 * Resolves a `.local` name to the host that the system resolver would find, but without depending
 * on a DNS server, and where possible without the system resolver itself.
 */
import { errorCode } from '../../core/system-error.ts';
import { askAvahi } from './avahi.ts';
import { readSystemFile } from './hosts-file.ts';
import { LocalZone } from './local-zone.ts';
import { LookupError, NO_DNS_RESPONSE } from './lookup-error.ts';
import { queryMdns, queryMdnsName } from './mdns.ts';
import { systemLookup } from './system-lookup.ts';
import { withFallback, within } from './waiting.ts';

/** What earlier lookups of a name have found. */
export interface Sources {
  mdns?: readonly string[];
  /** Empty if the system resolver does not know the name. */
  system?: readonly string[] | undefined;
}

/** Debian's setting, with which only Avahi resolves `.local` names, unless DNS has that zone. */
const AVAHI_DECIDES = /^hosts:\s*files\s+(my\w+\s+)*mdns4_minimal[ \t]*(\[NOTFOUND=return\]|$)/m;
/** Allows for a board whose Wi-Fi is in power saving. */
const MDNS_TIMEOUT_MS = 3000;
/** How long the source that has precedence may take before the next one is asked too. */
const HEAD_START_MS = 500;
/** How long to wait for an answer that could only improve on another. */
const BRIEF_WAIT_MS = 100;
/** How long to wait for a board's primary address. Allows for a busy board, or a lost packet. */
const PRIMARY_TIMEOUT_MS = 400;
const NO_MDNS_RESPONSE = 'no host responds to mDNS';

const localZone = new LocalZone(HEAD_START_MS);

export async function lookUpDotLocal(name: string, sources: Sources): Promise<readonly string[]> {
  try {
    return await askInOrder(name, sources);
  } catch (error) {
    // An error from DNS says nothing about a name or a zone that DNS is known to have.
    if (errorCode(error) !== 'EAI_AGAIN' || sources.system?.length) throw error;
    if ((await localZone.exists()) !== undefined || !(await localZone.isDeclined(name)))
      throw error;
  }
  // The system may have other sources. It is asked once, so that a server keeps no resolver
  // process, and briefly, because it would wait for Avahi again.
  sources.system ??= (await within(HEAD_START_MS, systemLookup(name)).catch(() => [])) ?? [];
  if (sources.system.length > 0) return sources.system;
  throw new LookupError(name, 'ENOTFOUND', NO_MDNS_RESPONSE);
}

async function askInOrder(name: string, sources: Sources): Promise<readonly string[]> {
  const avahiDecides = AVAHI_DECIDES.test(await readSystemFile('/etc/nsswitch.conf'));
  if (!avahiDecides || (await localZone.exists())) return await askSystemFirst(name, sources);
  const avahi = askAvahi(name, MDNS_TIMEOUT_MS);
  // nss-mdns passes the name on if Avahi does not run.
  const early = await within(BRIEF_WAIT_MS, avahi).catch(() => false);
  if (early === false) return await askSystemFirst(name, sources);
  try {
    return await askLink(name, sources, avahi);
  } catch (error) {
    const hasZone = await localZone.exists();
    if (hasZone || sources.system?.length) return await systemLookup(name);
    if (hasZone === false) throw error;
    throw new LookupError(name, 'EAI_AGAIN', `${NO_MDNS_RESPONSE}, and ${NO_DNS_RESPONSE}`);
  }
}

function askSystemFirst(name: string, sources: Sources): Promise<readonly string[]> {
  const known = sources.system;
  const askSystem = async (): Promise<readonly string[]> => {
    try {
      sources.system = await systemLookup(name);
      return sources.system;
    } catch (error) {
      // A name that has left DNS must not pass to an unrelated host on the link.
      if (errorCode(error) === 'ENOTFOUND') sources.system ??= [];
      throw error;
    }
  };
  // The system is not asked again while mDNS works, so that a server needs no resolver process.
  if (known?.length === 0 && sources.mdns !== undefined)
    return withFallback(askLink(name, sources), HEAD_START_MS, askSystem);
  const system = askSystem();
  return withFallback(system, known?.length ? BRIEF_WAIT_MS : HEAD_START_MS, async () => {
    const found = await askLink(name, sources);
    const isSameHost = !known?.length || known.some((it) => found.includes(it));
    return isSameHost ? found : await system;
  });
}

async function askLink(
  name: string,
  sources: Sources,
  avahi = askAvahi(name, MDNS_TIMEOUT_MS),
): Promise<readonly string[]> {
  const fail = (): never => {
    throw new LookupError(name, 'ENOTFOUND', NO_MDNS_RESPONSE);
  };
  const fromAvahi = avahi.then(async (address) => {
    const found = await findPrimary(name, address ?? fail(), sources.mdns);
    return found.length > 0 ? found : fail();
  }, fail);
  sources.mdns = await withFallback(fromAvahi, HEAD_START_MS, async () => {
    const timeoutMs = MDNS_TIMEOUT_MS - HEAD_START_MS;
    const hints = sources.mdns?.slice(0, 1) ?? [];
    const found = await queryMdns(name, { timeoutMs, hints, isBackground: true });
    return found.length > 0 ? found : fail();
  });
  return sources.mdns;
}

/**
 * Avahi returns any one address of a board, which may be a floating one. The board knows all.
 * Empty if the address has moved to another board, which Avahi's cache misses after a power cut.
 */
async function findPrimary(
  name: string,
  address: string,
  known: readonly string[] = [],
): Promise<readonly string[]> {
  const isKnown = known.includes(address);
  const timeoutMs = isKnown ? BRIEF_WAIT_MS : PRIMARY_TIMEOUT_MS;
  const options = { timeoutMs, isUnicast: true, isBackground: true };
  const found = await queryMdns(name, { ...options, hints: [address] });
  if (found.includes(address)) return found;
  // A board with two interfaces on one network may reply with the address of the other.
  const holder = found.length > 0 ? null : await queryMdnsName(address, BRIEF_WAIT_MS);
  if (holder !== null && holder.toLowerCase() !== name.toLowerCase().replace(/\.$/, '')) return [];
  return isKnown ? known : [address];
}
