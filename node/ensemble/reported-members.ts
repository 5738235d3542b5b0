/** The members of an ensemble, according to one server's `brds` response. */
import type { BrdsResponse } from '../admin/words/boards.ts';
import type { ServerSpec } from '../config/peer-config.ts';
import { parseServerLine } from '../core/zab/membership/server-line.ts';

/** A server's configuration version; 0 before the first reconfiguration. */
export function versionOf({ reconfigured }: BrdsResponse): number {
  return Number.parseInt(reconfigured?.version ?? '0', 16);
}

export function serversOf(settings: NonNullable<BrdsResponse['settings']>): ServerSpec[] {
  return Object.entries(settings).flatMap(([key, line]) => {
    const [, sid] = /^server\.(\d+)$/.exec(key) ?? [];
    const parsed = sid === undefined ? '' : parseServerLine(Number(sid), line);
    return typeof parsed === 'string' ? [] : [parsed.server];
  });
}
