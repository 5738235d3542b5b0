/**
 * The interactive shell: line editing, completion and persistent history. Watch events that arrive
 * while the user is typing are printed above the input line.
 */
import readline from 'node:readline';
import { printableLines } from '../../../core/printable.ts';
import type { CliOutput } from './command.ts';
import { completeLine } from './completion.ts';
import { HISTORY_LINES_MAX, historyFile, loadHistory, saveHistory } from './history-file.ts';
import type { Shell } from './shell.ts';

/** How long the first prompt waits for the connection, so that it shows CONNECTED. */
const CONNECT_WAIT_MS = 5_000;

/** Prints above a line that is being edited. */
export class TerminalOutput implements CliOutput {
  private editor: readline.Interface | undefined;
  private isEditing = false;

  out(line: string): void {
    this.write(process.stdout, line);
  }

  err(line: string): void {
    this.write(process.stderr, line);
  }

  attach(editor: readline.Interface): void {
    this.editor = editor;
  }

  setEditing(isEditing: boolean): void {
    this.isEditing = isEditing;
  }

  private write(stream: NodeJS.WriteStream, text: string): void {
    // Any client may have written this text: escape it for a terminal, but not for a pipe.
    const line = stream.isTTY ? printableLines(text) : text;
    if (!this.isEditing) {
      stream.write(`${line}\n`);
      return;
    }
    readline.cursorTo(process.stdout, 0);
    readline.clearScreenDown(process.stdout);
    stream.write(`${line}\n`);
    this.editor?.prompt(true);
  }
}

/** Reads and runs lines until `quit`, Ctrl-D or Ctrl-C. */
export async function runInteractive(shell: Shell, output: TerminalOutput): Promise<void> {
  const file = historyFile();
  let history = loadHistory(file);
  const editor = readline.createInterface({
    input: process.stdin,
    output: process.stdout,
    history: [...history],
    historySize: HISTORY_LINES_MAX,
    removeHistoryDuplicates: true,
    completer: (line: string, done: (error: null, result: [string[], string]) => void) => {
      completeLine(shell, line).then(
        (result) => done(null, result),
        () => done(null, [[], line]),
      );
    },
  });
  output.attach(editor);
  editor.on('history', (lines: string[]) => {
    history = [...lines];
  });
  const lines = new LineQueue(editor);
  try {
    await Promise.race([shell.waitForConnection(CONNECT_WAIT_MS), lines.closed]);
    while (!shell.isFinished) {
      const line = await promptForLine(editor, lines, output, shell.prompt);
      if (line === undefined) break;
      // Ctrl-C exits the shell even while a command is waiting for a server.
      await Promise.race([shell.runLine(line), lines.closed]);
    }
  } finally {
    editor.close();
    saveHistory(file, history);
  }
}

/** Shows the prompt and waits for the next line; undefined at the end of the input. */
async function promptForLine(
  editor: readline.Interface,
  lines: LineQueue,
  output: TerminalOutput,
  prompt: string,
): Promise<string | undefined> {
  editor.setPrompt(prompt);
  output.setEditing(true);
  editor.prompt();
  const line = await lines.next();
  output.setEditing(false);
  if (line === undefined) output.out('');
  return line;
}

/** Queues the lines that are typed or pasted while a command is running. */
class LineQueue {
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
