/** A remedy as data, and its one rendering as text, for the terminal, the log and the web UI. */

export interface Step {
  /** A clause without final punctuation. It leads to the command, if there is one. */
  readonly text: string;
  /** A server id, every board, or any member. Default: as before, or the board in question. */
  readonly board?: number | 'each' | 'member';
  /** For a shell. */
  readonly command?: string;
}

/** A remedy in JSON. `steps` is absent if it has no command. */
export interface RenderedRemedy {
  readonly remedy: string;
  readonly steps?: readonly Step[];
}

const PLACES = { each: 'on each board', member: 'on a member' };

export class Remedy {
  readonly steps: readonly Step[];

  constructor(...parts: readonly (string | Step | Remedy)[]) {
    this.steps = parts.flatMap((part) => {
      if (typeof part === 'string') return { text: part };
      return part instanceof Remedy ? part.steps : part;
    });
  }

  static from({ remedy, steps }: RenderedRemedy): Remedy {
    return new Remedy(...(steps ?? [remedy]));
  }

  /** Puts words before the first step, such as "to rejoin, ". */
  after(words: string): Remedy {
    return this.withFirst((step) => ({ ...step, text: words + step.text }));
  }

  on(board: number): Remedy {
    return this.withFirst((step) => ({ board, ...step }));
  }

  /** The words of each step, with its board, and ending in a colon before a command. */
  get lines(): { readonly prose: string; readonly command: string | undefined }[] {
    return this.steps.map(({ text, board, command }) => {
      const start = typeof board === 'number' ? `on the board of server ${board}, ` : '';
      const end = typeof board === 'string' ? ` ${PLACES[board]}` : '';
      return { prose: `${start}${text}${end}${command === undefined ? '' : ':'}`, command };
    });
  }

  toString(): string {
    return this.lines
      .map(({ prose, command }) => (command ? `${prose} ${command}` : prose))
      .join('; ');
  }

  private withFirst(change: (step: Step) => Step): Remedy {
    return new Remedy(...this.steps.map((step, index) => (index === 0 ? change(step) : step)));
  }
}

export function renderRemedy(remedy: string | Remedy): RenderedRemedy {
  const steps = typeof remedy === 'string' ? [] : remedy.steps;
  return { remedy: `${remedy}`, ...(steps.some(({ command }) => command) && { steps }) };
}
