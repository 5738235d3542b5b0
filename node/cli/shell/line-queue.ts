/**
 * Yields terminal lines one at a time. Lines that are typed or pasted while a command is running
 * are queued.
 */
import type readline from 'node:readline';

export class LineQueue {
  /** Resolves when the input is closed by Ctrl-D or Ctrl-C. */
  readonly closed: Promise<void>;
  private readonly lines: string[] = [];
  private isClosed = false;
  private wake: () => void = () => undefined;

  constructor(editor: readline.Interface) {
    editor.on('line', (line) => {
      this.lines.push(line);
      this.wake();
    });
    this.closed = new Promise((resolve) => {
      editor.once('close', () => {
        this.isClosed = true;
        this.wake();
        resolve();
      });
    });
  }

  /** The next line, or undefined once the input is closed and the queue is empty. */
  async next(): Promise<string | undefined> {
    while (this.lines.length === 0 && !this.isClosed) {
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
    return this.lines.shift();
  }
}
