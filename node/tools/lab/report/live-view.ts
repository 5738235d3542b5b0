/**
 * Shows a run in progress. On a terminal, the main events scroll above a panel that is redrawn ten
 * times a second. On a pipe, every event and every long client wait is printed as a plain line.
 */
import type { RunEvent, RunListener, RunMetadata, RunRecord, RunStatus } from '../record.ts';
import { describeEvent, isKeyEvent, toneOf } from './event-text.ts';
import { addBoardNames, formatElapsed, formatRunTime, setupText, toSentence } from './format.ts';
import { panelLines, promptLines } from './live-panel.ts';
import { summaryLines } from './summary.ts';
import { type Screen, type StyledText, Terminal } from './terminal.ts';

const REDRAW_MS = 100;
const LONG_WAIT_MS = 500;

const ERASE_LINE = '\x1b[K';
const ERASE_BELOW = '\x1b[J';
const WRAP_OFF = '\x1b[?7l';
const WRAP_ON = '\x1b[?7h';
const BELL = '\x07';

export function createLiveView(screen: Screen): RunListener {
  return new LiveView(screen);
}

class LiveView implements RunListener {
  private readonly screen: Screen;
  private readonly terminal: Terminal;
  private run: { readonly metadata: RunMetadata; readonly getStatus: () => RunStatus } | null =
    null;
  private events: RunEvent[] = [];
  /** Lines that wait for `RunStatus.settledMs`, so that an outage is printed before its effects. */
  private backlog: { readonly atMs: number; readonly text: StyledText }[] = [];
  private prompt: string | null = null;
  private timer: NodeJS.Timeout | undefined;
  /** Each client's waiting time at the previous poll. */
  private readonly waitsMs = new Map<string, number>();

  constructor(screen: Screen) {
    this.screen = screen;
    this.terminal = new Terminal(screen);
  }

  onStart(metadata: RunMetadata, getStatus: () => RunStatus): void {
    const { terminal } = this;
    this.run = { metadata, getStatus };
    this.print([
      ...terminal.paragraph([metadata.scenario.title, 'strong']),
      ...terminal.paragraph([`${setupText(metadata)}; seed ${metadata.seed}`, 'faint']),
      '',
      ...terminal.prose(metadata.scenario.lesson),
    ]);
    const poll = (): void => {
      this.printBacklog();
      if (terminal.canRedraw) this.drawPanel();
      else this.printWaits(getStatus());
    };
    this.timer = setInterval(poll, REDRAW_MS).unref();
  }

  onEvent(event: RunEvent): void {
    this.events.push(event);
    if (this.terminal.canRedraw && !isKeyEvent(event)) return;
    this.printAt(event.atMs, [describeEvent(event), toneOf(event)]);
  }

  onPrompt(prompt: string | null): void {
    this.prompt = prompt;
    if (prompt === null) return this.drawPanel();
    if (this.run === null || !this.terminal.canRedraw) {
      return this.print(promptLines(this.terminal, prompt));
    }
    // Ring the bell, because the operator may be looking at the boards.
    this.screen.write(BELL);
    this.drawPanel();
  }

  onHint(text: string): void {
    this.printAt(this.run?.getStatus().atMs ?? 0, [text, 'strong']);
  }

  onEnd(record: RunRecord): void {
    clearInterval(this.timer);
    this.printBacklog(Number.POSITIVE_INFINITY);
    this.run = null;
    this.events = [];
    this.waitsMs.clear();
    this.print(['', ...summaryLines(this.terminal, record)]);
  }

  private printWaits({ atMs, clients }: RunStatus): void {
    for (const { name, waitingMs } of clients) {
      const previousMs = this.waitsMs.get(name) ?? 0;
      this.waitsMs.set(name, waitingMs);
      if (waitingMs >= previousMs || previousMs < LONG_WAIT_MS) continue;
      this.printAt(atMs, [
        toSentence(`${name} waited about ${formatElapsed(previousMs)}`),
        'warning',
      ]);
    }
  }

  private printAt(atMs: number, text: StyledText): void {
    this.backlog.push({ atMs, text });
    this.printBacklog();
  }

  private printBacklog(
    untilMs = this.run?.getStatus().settledMs ?? Number.POSITIVE_INFINITY,
  ): void {
    const due = this.backlog.filter(({ atMs }) => atMs <= untilMs).sort((a, b) => a.atMs - b.atMs);
    this.backlog = this.backlog.filter(({ atMs }) => atMs > untilMs);
    for (const {
      atMs,
      text: [text, style],
    } of due) {
      const line = addBoardNames(this.run?.metadata ?? { boards: [] }, text);
      const time = `${formatRunTime(atMs).padStart(7)}  `;
      this.print(this.terminal.paragraph([line, style], [time, 'faint']));
    }
  }

  private print(lines: readonly string[]): void {
    const erase = this.terminal.canRedraw ? `\r${ERASE_BELOW}` : '';
    this.screen.write(`${erase}${lines.join('\n')}\n`);
    this.drawPanel();
  }

  /**
   * Leaves the cursor on an empty line above the panel, so that an echoed Enter or a window resize
   * does not leave a stale copy of the panel. Terminal modes are restored after every draw, because
   * a run may be killed at any time.
   */
  private drawPanel(): void {
    const { run, terminal, events, prompt } = this;
    if (run === null || !terminal.canRedraw) return;
    const lines = panelLines(terminal, {
      metadata: run.metadata,
      status: run.getStatus(),
      events,
      prompt,
    });
    const text = ['', ...lines, ''].join(`${ERASE_LINE}\n`);
    this.screen.write(`\r${WRAP_OFF}${text}${ERASE_BELOW}${WRAP_ON}\x1b[${lines.length + 1}A\r`);
  }
}
