/** Warns about imported ACLs that need the operator's attention. */
import { printable } from '../core/printable.ts';
import type { DataTree } from '../core/tree/data-tree.ts';

/** Schemes with which Picket can authenticate a client. */
const KNOWN_SCHEMES: ReadonlySet<string> = new Set(['world', 'digest', 'ip']);
/** Base64 lengths of MD5, SHA-224 and longer hashes. SHA-1 has 28. */
const OTHER_LENGTHS: ReadonlySet<number> = new Set([24, 40, 44, 64, 88]);

export function aclWarnings(tree: DataTree): string[] {
  const warnings: string[] = [];
  // A fuzzy snapshot may lack an ACL that the log sets later. An empty ACL can then remain, which
  // denies all access.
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
    warnings.push(
      `some ACLs use ${schemes}: Picket cannot authenticate clients with these schemes`,
    );
  }
  if (hasOtherHash) {
    const key = 'DigestAuthenticationProvider.digestAlg';
    warnings.push(`some digest ids do not use SHA-1: set ${key} to the value that ZooKeeper used`);
  }
  return warnings.map(printable);
}
