/** Asks the server of a zoo.cfg for what the file cannot show. */

import type { PeerConfig } from '../../../common/config/peer-config.ts';
import type { BrdsResponse } from '../../../server/admin/words/boards.ts';
import { queryServer } from '../../../server/ensemble/query-server.ts';
import { CommandError } from '../command/command-error.ts';
import { boardAccessOf } from '../connection/board-access.ts';
import { resolveTarget } from '../connection/target.ts';

export async function queryRunningServer(config: PeerConfig): Promise<BrdsResponse | undefined> {
  const context = { opensSession: false, board: boardAccessOf(config), warn: () => undefined };
  try {
    const [endpoint] = (await resolveTarget({}, context)).hosts;
    const response = endpoint && (await queryServer(endpoint));
    const isOwn = response?.kind === 'boards' && response.boards.askedSid === config.sid;
    return isOwn ? response.boards : undefined;
  } catch (error) {
    if (error instanceof CommandError) return undefined;
    throw error;
  }
}
