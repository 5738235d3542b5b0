/** Sets up the boards of a lab, of whichever kind. */
import { type Boards, type BoardsOptions, explained } from './boards.ts';
import { openLocal } from './local/open-local.ts';
import { openReal } from './real/open-real.ts';

/** Rejects with a BoardsError, and has then left nothing behind. */
export async function openBoards(options: BoardsOptions): Promise<Boards> {
  try {
    return await (options.kind === 'real' ? openReal(options) : openLocal(options));
  } catch (error) {
    throw explained(error);
  }
}
