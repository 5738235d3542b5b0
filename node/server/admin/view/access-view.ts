/** Builds the response to `accs`. */
import { ACCESS_PATH } from '../../../core/tree/access-znodes.ts';
import type { PeerRuntime } from '../../runtime/peer-runtime.ts';
import { type AccessReport, type ClientGroup, describeBridge } from '../words/access-report.ts';

export function accessReport({ config, clients, replica }: PeerRuntime): AccessReport {
  const { access } = clients;
  const { mqtt } = config;
  const groups = new Map<string, ClientGroup>();
  for (const login of clients.listLogins()) {
    const key = JSON.stringify(login);
    groups.set(key, { ...login, count: (groups.get(key)?.count ?? 0) + 1 });
  }
  return {
    sid: config.sid,
    zxid: replica.tree.get(ACCESS_PATH)?.mzxid ?? 0,
    jaasUsers: [...(access.jaasUsers?.keys() ?? [])],
    refusals: access.refusals.list().map(({ user, ...it }) => ({ ...it, ...(user && { user }) })),
    clients: [...groups.values()],
    ...(mqtt && { bridge: describeBridge(mqtt) }),
  };
}
