/** Sets up lab boards of any kind. */
import { addDiskRemedy, type Boards, type BoardsOptions } from './boards.ts';
import { openLocal } from './local/open-local.ts';
import { openReal } from './real/open-real.ts';

/** Cleans up on failure and rejects with a BoardsError. */
export async function openBoards(options: BoardsOptions): Promise<Boards> {
  try {
    return await (options.kind === 'real' ? openReal(options) : openLocal(options));
  } catch (error) {
    throw addDiskRemedy(error);
  }
}
