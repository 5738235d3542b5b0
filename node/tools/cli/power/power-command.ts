/**
 * `picket power`: sends a command to the local host agent, which executes it or forwards it to a
 * host agent that can reach the relay. This process switches nothing itself.
 */

import process from 'node:process';
import { CONFIRMATION_MINUTES } from '../../../../firmware-host/host/power/confirmations.ts';
import {
  createCommand,
  type PowerCommand,
  type PowerOutcome,
  type PowerResult,
  type PowerState,
} from '../../../../firmware-host/host/power/protocol.ts';
import { formatDuration } from '../../../../firmware-host/host/power/switch-context.ts';
import { ConfigError } from '../../../common/config/config-error.ts';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { resolveBoardName } from '../../../core/boards/board-name.ts';
import { printableLines } from '../../../core/printable.ts';
import { errorMessage } from '../../../core/system-error.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { readMembersInForce } from '../../../storage/offline/picket-data.ts';
import { formatNotice } from '../../management/command/report.ts';
import { loadLocalConfig, PermissionDeniedError } from '../../management/connection/own-config.ts';
import { formatTable } from '../common/table-lines.ts';
import { sendToLocalAgent } from './local-agent.ts';

export type PowerCliAction = 'status' | 'off' | 'on' | 'cycle';

export interface PowerCommandOptions {
  readonly config: string;
  /** How long the power stays off, in milliseconds. */
  readonly for?: number;
  /** Cut the power without shutting down the board first. */
  readonly now: boolean;
  /** The confirmation number that overrides a refusal. */
  readonly anyway?: number;
  readonly json: boolean;
}

export interface Printer {
  readonly print: (text: string) => void;
  readonly printError: (text: string) => void;
}

const STDIO_PRINTER: Printer = {
  print: (text) => void process.stdout.write(printableLines(text)),
  printError: (text) => void process.stderr.write(printableLines(text)),
};

const OFF_MS_DEFAULT = 600_000;
const CYCLE_MS_DEFAULT = 5000;

const EXIT_CODES: Readonly<Record<PowerResult, ExitCode>> = {
  done: ExitCode.ok,
  needed: ExitCode.boardNeeded,
  failed: ExitCode.notSwitched,
  notHere: ExitCode.notSwitched,
};

export async function runPower(
  action: PowerCliAction,
  board: string | undefined,
  options: PowerCommandOptions,
  { print, printError } = STDIO_PRINTER,
): Promise<number> {
  const fail = (message: string, code: ExitCode): number => {
    printError(`${formatNotice('power', message.split('\n'))}\n`);
    return code;
  };
  let config: PeerConfig;
  try {
    config = loadLocalConfig(options.config);
  } catch (error) {
    if (error instanceof PermissionDeniedError) return fail(error.message, ExitCode.notSwitched);
    if (!(error instanceof ConfigError)) throw error;
    return fail(error.message, ExitCode.invalidInvocation);
  }
  const servers = listBoards(config);
  const command = buildCommand(action, board, options, servers);
  if (typeof command === 'string') return fail(command, ExitCode.invalidInvocation);
  let outcome: PowerOutcome;
  try {
    outcome = await sendToLocalAgent(config, command, (text, isProgress) => {
      // With --json, print steps but no progress updates. The lab takes the time of the last line
      // on stderr as the time at which the relay switched.
      if (!(isProgress && options.json)) printError(`${text}\n`);
    });
  } catch (error) {
    return fail(errorMessage(error), ExitCode.notSwitched);
  }
  const lines = formatOutcome(
    outcome,
    command,
    { servers, file: config.file },
    board === undefined,
  );
  const text = options.json ? JSON.stringify(outcome, null, 2) : lines.join('\n');
  print(`${text}\n`);
  return EXIT_CODES[outcome.end];
}

interface Board {
  readonly sid: number;
  readonly host: string;
}

/** The current members, and any other boards that have a `picket.power.N` key. */
function listBoards(config: PeerConfig): Board[] {
  const { servers } = readMembersInForce(config) ?? config;
  const others = [...config.power.keys()]
    .filter((sid) => !servers.some((server) => server.sid === sid))
    .map((sid) => ({ sid, host: 'not a member' }));
  return [...servers, ...others].sort((a, b) => a.sid - b.sid);
}

/** Returns the command, or an error message for invalid arguments. */
function buildCommand(
  action: PowerCliAction,
  name: string | undefined,
  options: PowerCommandOptions,
  servers: readonly Board[],
): PowerCommand | string {
  if (name === undefined) {
    if (action === 'status') return createCommand(action);
    return `specify a board: picket power ${action} BOARD`;
  }
  const board = resolveBoardName(name, servers);
  if (typeof board === 'string') return board;
  if (action === 'on' || action === 'status') return createCommand(action, board.sid);
  return {
    // `deed` is the wire name of the action.
    deed: action,
    sid: board.sid,
    forMs: options.for ?? (action === 'off' ? OFF_MS_DEFAULT : CYCLE_MS_DEFAULT),
    isDefaultTime: action === 'cycle' && options.for === undefined,
    isNow: options.now,
    anyway: options.anyway ?? null,
  };
}

function formatOutcome(
  { end, text, number, boards }: PowerOutcome,
  command: PowerCommand,
  { servers, file }: { servers: readonly Board[]; file: string },
  showsAll: boolean,
): string[] {
  const { deed: action, sid } = command;
  if (action === 'status' && end === 'done') {
    const selected = servers.filter((server) => showsAll || server.sid === sid);
    return formatPowerTable(selected, boards);
  }
  if (number === null) return [text];
  const configFile = file === CONFIG_DEFAULT ? undefined : file;
  const invocation = { configFile, isSudo: isUnderSudo() };
  const instruction = `To override, run this command within ${CONFIRMATION_MINUTES} minutes:`;
  return [text, instruction, `  ${formatOverrideCommand(command, number, invocation)}`];
}

const HEADER = ['server', 'host', 'power', 'off for', 'returns in', 'relay'];
const EMPTY_CELL = '–';

/** The table of `picket power status`, including servers without a relay. */
function formatPowerTable(servers: readonly Board[], states: readonly PowerState[]): string[] {
  const rows = servers.map(({ sid, host }) => {
    const state = states.find((each) => each.sid === sid);
    return [String(sid), host, ...formatPowerCells(state)];
  });
  return formatTable([HEADER, ...rows], '');
}

function formatPowerCells(state: PowerState | undefined): readonly string[] {
  if (state === undefined) return [EMPTY_CELL, EMPTY_CELL, EMPTY_CELL, 'none in zoo.cfg'];
  const { isOn, offForMs, returnsInMs, relay, problem } = state;
  const power = isOn === null ? 'unknown' : isOn ? 'on' : 'off';
  const times = [offForMs, returnsInMs].map((ms) =>
    ms === null ? EMPTY_CELL : formatDuration(ms),
  );
  return [power, ...times, problem === '' ? relay : problem];
}

interface Invocation {
  /** Undefined for the default file. */
  readonly configFile: string | undefined;
  readonly isSudo: boolean;
}

/** Builds the command line that overrides a refusal, with the confirmation number. */
export function formatOverrideCommand(
  { deed: action, sid, forMs, isDefaultTime, isNow }: PowerCommand,
  number: number,
  { configFile, isSudo }: Invocation,
): string {
  const args = [picket('power', isSudo), action, sid];
  if (!isDefaultTime) args.push(`--for ${forMs / 1000}s`);
  if (isNow) args.push('--now');
  if (configFile !== undefined) args.push(`--config ${shellQuote(configFile)}`);
  return `${args.join(' ')} --anyway ${number}`;
}

/** Whether this process runs as root through `sudo`. If so, the override command needs `sudo`. */
export function isUnderSudo(uid = process.getuid?.(), env = process.env): boolean {
  const { SUDO_USER: user } = env;
  return uid === 0 && user !== undefined;
}
