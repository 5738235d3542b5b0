/**
 * The four-letter words of a running peer: takes a word from the client port and sends its answer
 * to the connection. A long answer is put together in slices, while other clients are served.
 */
import type { ClientConnection } from '../../net/client-connection.ts';
import { type SlicedJob, type SlicedWork, WorkUnits } from '../../sessions/sliced-work.ts';
import { answerFourLetterWord, type FourLetterServer } from './four-letter.ts';

export class FourLetterService {
  private readonly server: FourLetterServer;
  private readonly slices: Pick<SlicedWork, 'add'>;

  constructor(server: FourLetterServer, slices: Pick<SlicedWork, 'add'>) {
    this.server = server;
    this.slices = slices;
  }

  answer(connection: ClientConnection, word: string, argument: Uint8Array): void {
    const answer = answerFourLetterWord(word, argument, this.server);
    if (answer === null) connection.close(`${word} came without its argument`);
    else if (typeof answer === 'string') connection.answer(answer);
    else this.slices.add(new LongAnswer(connection, answer));
  }
}

class LongAnswer implements SlicedJob {
  /** Unknown, so jobs of known size go first. */
  readonly remaining = Number.MAX_SAFE_INTEGER;
  readonly isBoundToState = false;
  private readonly connection: ClientConnection;
  private readonly pieces: Generator<string>;
  private text = '';

  constructor(connection: ClientConnection, pieces: Generator<string>) {
    this.connection = connection;
    this.pieces = pieces;
  }

  run(units: number): boolean {
    if (!this.connection.isUsable) {
      this.pieces.return(undefined);
      return true;
    }
    for (let left = units; left > 0; left -= WorkUnits.path) {
      const { done, value } = this.pieces.next();
      if (done === true) {
        this.connection.answer(this.text);
        return true;
      }
      this.text += value;
    }
    return false;
  }
}
