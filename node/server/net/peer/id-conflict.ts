/** Two servers that claim one id. `picket status` needs this without the code that probes them. */
import type { Advice } from '../../../core/boards/board-format.ts';

export interface IdConflict {
  readonly sid: number;
  readonly configured: string;
  readonly from: string;
  /** Whether another server responds at the configured address. */
  readonly isDuplicate: boolean;
}

export function explainIdConflict(conflict: IdConflict): Advice {
  const { sid, configured, from, isDuplicate } = conflict;
  if (isDuplicate) {
    return {
      reason:
        `two servers have the id ${sid}: one at ${configured}, as in zoo.cfg, and one at ` +
        `${from}, which is refused`,
      remedy: 'stop the second one, or give it a unique myid and an empty dataDir',
    };
  }
  const rename = /\.local:/.test(configured)
    ? 'run picket doctor to see whether its board was renamed; '
    : '';
  return {
    reason:
      `a server at ${from} has the id ${sid}, but server ${sid} does not respond at ` +
      `${configured}, so it cannot lead`,
    remedy:
      `${rename}if it is a clone, stop it or change its myid; otherwise correct server.${sid} ` +
      'in zoo.cfg, or check the firewall',
  };
}
