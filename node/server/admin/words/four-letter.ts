/**
 * ZooKeeper's four-letter words. The output matches ZooKeeper 3.8 line for line, because dashboards
 * and scripts parse it. The client port reads the word and closes the connection afterwards.
 */

import type { ServerControl, ServerView } from '../view/view-types.ts';
import type { AccessReport } from './access-report.ts';
import { boardsText } from './boards.ts';
import { dirsText, dumpText, wchcText, wchpText, wchsText } from './dump.ts';
import { mntrText } from './mntr.ts';
import { roomText } from './room.ts';
import { confText, consText, enviText, srvrText, statText } from './stat.ts';

/** A generator for long output. Null closes the connection without a response. */
export type FourLetterResponse = string | Generator<string> | null;

export interface FourLetterServer {
  /** Called at most once per command. */
  readonly view: () => ServerView;
  readonly control: ServerControl;
  readonly whitelist: Whitelist;
  readonly faultHistory?: () => string;
  /** Undefined unless the caller is on a member's board. */
  readonly accessReport?: (() => AccessReport) | undefined;
  /** Whether the word arrived on secureClientPort. */
  readonly isSecurePort?: boolean;
}

export interface Whitelist {
  has(word: string): boolean;
}

type Command = (server: FourLetterServer, argument: Uint8Array) => FourLetterResponse;

export const NOT_SERVING = 'This ZooKeeper instance is not currently serving requests';

const COMMANDS: ReadonlyMap<string, Command> = new Map<string, Command>([
  ['ruok', () => 'imok'],
  ['srvr', srvr],
  ['room', whileServing(roomText)],
  ['brds', ({ view }) => boardsText(view())],
  ['hist', ({ faultHistory }) => faultHistory?.() ?? ''],
  ['accs', accs],
  ['stat', listingConnections(statText)],
  ['mntr', whileServing(mntrText)],
  ['conf', whileServing(confText)],
  ['cons', listingConnections(consText)],
  ['dirs', whileServing(dirsText)],
  ['dump', whileServing(dumpText)],
  ['wchs', whileServing(wchsText)],
  ['wchc', whileServing(wchcText)],
  ['wchp', whileServing(wchpText)],
  ['isro', ({ view }) => isroText(view())],
  ['envi', ({ view }) => enviText(view())],
  ['crst', whileServing(resetConnections)],
  ['srst', whileServing(resetStatistics)],
  ['gtmk', ({ control }) => String(control.traceMask)],
  ['stmk', setTraceMask],
  ['hash', hash],
]);

/** As in ZooKeeper, a connection's first four bytes are one of these words or a frame length. */
export const FOUR_LETTER_WORDS: ReadonlySet<string> = new Set(COMMANDS.keys());

/** Warns about unknown words in the whitelist, which are probably typos. */
export function unknownWordsWarning(configured: readonly string[]): string | undefined {
  const unknown = configured.filter((word) => word !== '*' && !FOUR_LETTER_WORDS.has(word));
  if (unknown.length === 0) return undefined;
  const known = [...FOUR_LETTER_WORDS].sort().join(', ');
  return (
    `4lw.commands.whitelist: unknown command: ${unknown.join(', ')}; valid values are ` +
    `${known}, and *`
  );
}

/**
 * Builds the whitelist from the configuration; `*` allows every word. `srvr`, `room`, `brds` and
 * `hist` are always allowed (zkServer.sh, `picket cli` and `picket status` need them), as is
 * `accs`, and so is `isro` if read-only mode is enabled.
 */
export function fourLetterWhitelist(configured: Iterable<string>, readOnlyMode = false): Whitelist {
  const words = new Set(configured);
  const allowed = new Set(words.has('*') ? FOUR_LETTER_WORDS : words);
  for (const word of ['srvr', 'room', 'brds', 'hist', 'accs']) allowed.add(word);
  if (readOnlyMode) allowed.add('isro');
  return allowed;
}

/** `argument` holds the bytes received after the word. */
export function runFourLetterWord(
  word: string,
  argument: Uint8Array,
  server: FourLetterServer,
): FourLetterResponse {
  if (!server.whitelist.has(word)) {
    return `${word} is not executed because it is not in the whitelist.\n`;
  }
  return COMMANDS.get(word)?.(server, argument) ?? null;
}

function listingConnections(format: (view: ServerView, isSecurePort?: boolean) => string): Command {
  return (server, argument) =>
    whileServing((view) => format(view, server.isSecurePort))(server, argument);
}

function whileServing(
  run: (view: ServerView, control: ServerControl) => FourLetterResponse,
): Command {
  return (server) => {
    const view = server.view();
    return view.isServing ? run(view, server.control) : `${NOT_SERVING}\n`;
  };
}

/** The reason for not serving gets its own line, because tools match ZooKeeper's exact message. */
function srvr(server: FourLetterServer): string {
  const view = server.view();
  if (view.isServing) return srvrText(view);
  const { waitsFor } = view.boards;
  return waitsFor === undefined ? `${NOT_SERVING}\n` : `${NOT_SERVING}\nReason: ${waitsFor}\n`;
}

function accs({ accessReport }: FourLetterServer): string {
  if (accessReport === undefined) return "accs is answered only to the ensemble's boards.\n";
  return `${JSON.stringify(accessReport())}\n`;
}

function isroText(view: ServerView): string {
  if (!view.isServing) return 'null';
  return view.mode === 'read-only' ? 'ro' : 'rw';
}

function resetConnections(_view: ServerView, control: ServerControl): string {
  control.resetConnections();
  return 'Connection stats reset.\n';
}

function resetStatistics(_view: ServerView, control: ServerControl): string {
  control.resetStatistics();
  return 'Server stats reset.\n';
}

const MASK_BYTES = 8;

/** Reads the signed 64-bit mask after the word. If it is missing, disconnects as ZooKeeper does. */
function setTraceMask({ control }: FourLetterServer, argument: Uint8Array): string | null {
  if (argument.length < MASK_BYTES) return null;
  const bytes = new DataView(argument.buffer, argument.byteOffset, MASK_BYTES);
  control.traceMask = bytes.getBigInt64(0);
  return String(control.traceMask);
}

/**
 * Prints the tree digest at every 128th zxid. It adds the current digest, so that servers can be
 * compared even if there are no writes.
 */
function hash({ view, control }: FourLetterServer): string {
  if (!view().isServing) return NOT_SERVING;
  return control
    .digests()
    .map(
      ({ zxid, digest }) => `${zxid.toString(16)}: ${BigInt.asIntN(64, BigInt(`0x${digest}`))}\n`,
    )
    .join('');
}
