/** Finds access control lists of an imported server that a person has to look at. */
import { printable } from '../core/printable.ts';
import type { DataTree } from '../core/tree/data-tree.ts';

/** Schemes by which a peer can identify a client. */
const KNOWN_SCHEMES: ReadonlySet<string> = new Set(['world', 'digest', 'ip']);
/** Lengths of a hash in base64: of MD5, and of SHA-224 and longer ones. SHA-1 has 28. */
const OTHER_LENGTHS: ReadonlySet<number> = new Set([24, 40, 44, 64, 88]);

export function aclWarnings(tree: DataTree): string[] {
  const warnings: string[] = [];
  // A fuzzy snapshot may lack a list that its log then sets; an empty list then remains, which
  // allows no access.
  for (const { path: znode, acl } of tree.all()) {
    if (acl.length === 0) warnings.push(`${znode} has no ACL: only the super user can use it`);
  }
  const foreign = new Set<string>();
  let hasOtherHash = false;
  for (const acl of tree.aclLists()) {
    for (const { scheme, id } of acl.map((entry) => entry.id)) {
      if (!KNOWN_SCHEMES.has(scheme)) foreign.add(scheme);
      const hash = scheme === 'digest' ? id.slice(id.indexOf(':') + 1) : '';
      hasOtherHash ||= OTHER_LENGTHS.has(hash.length);
    }
  }
  if (foreign.size > 0) {
    const schemes = [...foreign].sort().join(' and ');
    warnings.push(`some ACLs are for ${schemes}: a peer lets nobody in by these`);
  }
  if (hasOtherHash) {
    const key = 'DigestAuthenticationProvider.digestAlg';
    warnings.push(`some digest ids are not by SHA-1: the peer needs ${key} as the server had it`);
  }
  return warnings.map(printable);
}
