/** Formats ACLs for display. */

import { printable } from '../../../../../core/printable.ts';
import { Perms } from '../../../../../core/tree/acl/acl.ts';
import type { AclEntry } from '../../api-types.ts';

export const PERMISSIONS: readonly (readonly [bit: number, label: string])[] = [
  [Perms.read, 'read'],
  [Perms.write, 'write'],
  [Perms.create, 'create children'],
  [Perms.delete, 'delete children'],
  [Perms.admin, 'change the ACL'],
];

export function permsText(perms: number): string {
  if ((perms & Perms.all) === Perms.all) return 'all permissions';
  const granted = PERMISSIONS.filter(([bit]) => (perms & bit) !== 0);
  return granted.map(([, label]) => label).join(', ') || 'no permissions';
}

export function identityText({ scheme, id }: AclEntry): string {
  if (scheme === 'world') return 'Anyone';
  if (scheme === 'digest' || scheme === 'auth') return printable(`User ${id.split(':', 1)[0]}`);
  if (scheme === 'sasl') return printable(`SASL user ${id}`);
  if (scheme === 'x509') return printable(`Certificate ${id}`);
  return printable(scheme === 'ip' ? `IP address ${id}` : `${scheme}:${id}`);
}

/** One line per entry. The hash prefix distinguishes entries that differ only in password. */
export function aclText(acl: readonly AclEntry[]): string {
  const formatEntry = (entry: AclEntry): string => {
    const hash = entry.scheme === 'digest' ? (entry.id.split(':')[1] ?? '') : '';
    const hashPrefix = hash.length > 1 ? ` (${hash.slice(0, 4)}…)` : '';
    return `${identityText(entry)}${hashPrefix}: ${permsText(entry.perms)}\n`;
  };
  return acl.map(formatEntry).join('');
}
