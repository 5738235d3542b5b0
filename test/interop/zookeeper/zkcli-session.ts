/**
 * An interactive session of ZooKeeper's zkCli. It sends a command and collects the output up to
 * a marker. Watch events are printed asynchronously, so they are collected separately. Zxids,
 * times, sessions and ports are replaced by placeholders, so that transcripts can be compared line
 * by line.
 */
import { ZKCLI_JAVA_ARGS } from '../../helpers/apache/apache.ts';
import { Program, until } from '../../helpers/system/processes.ts';

/** zkCli answers `version` locally, so its output marks the end of the previous command's. */
const MARKER = /^ZooKeeper CLI version: .*\n/m;
/**
 * Another thread prints an event's header and body, each with a line break before and after it.
 * Either may appear in the middle of a command's line.
 */
export const EVENT = /\nWatchedEvent state:(\S+) type:(\S+) path:(\S+)(?: zxid: -?\d+)?\n/g;
const EVENT_HEAD = /\nWATCHER::\n/g;
const BLANK_LINE = /^\n/gm;

export function withoutEvents(output: string): string {
  return output.replace(EVENT, '').replace(EVENT_HEAD, '');
}

export class ZkCliSession {
  private readonly program: Program;
  private eventsAwaited = 0;
  private readonly placeholders = new Map<string, string>();

  /** Connects to `hosts` (a connect string); resolves when the session is established. */
  static async open(
    hosts: string,
    options: readonly string[] = [],
    state = 'SyncConnected',
  ): Promise<ZkCliSession> {
    // Use one pipe for both streams, to keep errors and results in order.
    const program = new Program('sh', [
      '-c',
      'exec "$@" 2>&1',
      'sh',
      'java',
      ...ZKCLI_JAVA_ARGS,
      ...options,
      '-server',
      hosts,
    ]);
    const session = new ZkCliSession(program);
    await session.awaitEvent(state);
    return session;
  }

  private constructor(program: Program) {
    this.program = program;
  }

  /** Runs a command; returns its normalized output without watch events. */
  async run(command: string): Promise<string> {
    this.program.write(`${command}\nversion\n`);
    const before = this.program.output.length;
    await this.program.waitFor(MARKER);
    const text = withoutEvents(this.program.output.slice(before));
    const output = text.slice(0, text.search(MARKER));
    return this.normalize(output.replace(BLANK_LINE, '').trim());
  }

  /** All watch events so far, `TYPE path`, in the order printed; connection states too. */
  get events(): string[] {
    return [...this.program.output.matchAll(EVENT)].map(([, state, type, path]) =>
      type === 'None' ? `${state}` : `${type} ${path}`,
    );
  }

  /** The last `ephemeralOwner` printed, not normalized. */
  get lastEphemeralOwner(): string | undefined {
    return [...this.program.output.matchAll(/^ephemeralOwner = (0x[0-9a-f]+)$/gm)].at(-1)?.[1];
  }

  /** Waits for an event, in the format of `events`, after the previously awaited one. */
  async awaitEvent(expected: string, timeoutMs = 60_000): Promise<void> {
    await until(`the event ${expected} in ${this.program.name}`, timeoutMs, () => {
      const found = this.events.indexOf(expected, this.eventsAwaited);
      if (found >= 0) this.eventsAwaited = found + 1;
      return found >= 0;
    });
  }

  /** Quits normally, which closes the session. */
  async quit(): Promise<void> {
    this.program.write('quit\n');
    await this.program.awaitSuccess(60_000);
  }

  private normalize(text: string): string {
    return text
      .replace(
        /^(.Zxid = )(0x[0-9a-f]+)$/gm,
        (_, label, zxid) => label + this.placeholderFor('zxid', zxid),
      )
      .replace(/^(.time = )(.*)$/gm, '$1TIME')
      .replace(/^(ephemeralOwner = )(0x[0-9a-f]{2,})$/gm, (_, label, id) => {
        return label + this.placeholderFor('session', id);
      })
      .replace(/127\.0\.0\.1:\d+/g, (address) => this.placeholderFor('address', address))
      .replace(/(:address\d+):\d+:participant/g, '$1:PORT:participant')
      .replace(/^version=[0-9a-f]+$/gm, 'version=CONFIG')
      .replace(/^(server\.\d+=address\d+):\d+/gm, '$1:PORT');
  }

  private placeholderFor(kind: string, value: string): string {
    // Zxid 0 is significant, so keep it.
    if (value === '0x0') return value;
    const existing = this.placeholders.get(`${kind} ${value}`);
    if (existing !== undefined) return existing;
    const sameKind = [...this.placeholders.keys()].filter((key) =>
      key.startsWith(`${kind} `),
    ).length;
    const name = `${kind}${sameKind + 1}`;
    this.placeholders.set(`${kind} ${value}`, name);
    return name;
  }
}
