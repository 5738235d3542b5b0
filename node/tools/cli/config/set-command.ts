/** `picket config set` and `unset`: change this board's zoo.cfg, and restart safely if needed. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { isReconfigurable } from '../../../common/config/config-text.ts';
import { hasTrait, isCompared } from '../../../common/config/keys/key-traits.ts';
import { findKnownKey } from '../../../common/config/keys/known-keys.ts';
import { readConfig } from '../../../common/config/load-config.ts';
import { keyOf } from '../../../common/config/settings.ts';
import { decodeText } from '../../../common/config/text-file.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { printable } from '../../../core/printable.ts';
import { queryChangedFiles } from '../../management/board/changed-files.ts';
import { setLines, writeEdit } from '../../management/board/config-editor.ts';
import { adjustHostAgent } from '../../management/board/host-agent.ts';
import type { LocalBoard, Values } from '../../management/board/local-board.ts';
import { comparerOf } from '../../management/board/running-settings.ts';
import { isRunning } from '../../management/board/services.ts';
import {
  forgetUndo,
  forgetUndoIfServed,
  isUnfinished,
  readUndo,
  undo,
  writeWithUndo,
} from '../../management/board/undo-file.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { poll } from '../../management/command/poll.ts';
import { print, warn } from '../../management/command/report.ts';
import { queryOwnServer } from '../../management/members/ensemble-state.ts';
import { readPassword } from '../common/password-input.ts';
import type { RestartFlags } from '../restart/restart-options.ts';
import { type RestartOutcome, safeRestart } from '../restart/safe-restart.ts';
import { runSetup } from '../setup/setup-run.ts';
import { describeOthers, surveySettings } from './comparison.ts';
import { checkKey, isLocal, isSecret } from './key-rules.ts';
import { removeUnusedSecrets, storeSecret } from './secret-values.ts';
import { validate } from './validation.ts';

/** The bridge's first attempt to connect normally ends within this time. */
const BRIDGE_WAIT_MS = 5000;

export function runChange(
  action: 'set' | 'unset',
  words: readonly string[],
  options: RestartFlags,
): Promise<number> {
  return runSetup('config', options.config, async (board) => {
    const given = parseValues(board, action, words);
    const asked = Object.keys(given).filter(
      (it) => hasTrait(it, 'secretFile') && given[it] === '-',
    );
    if (asked.length > 1)
      throw new CommandError(
        `only one of ${asked.join(' and ')} can be -; give a file for the others`,
      );
    const values = { ...given };
    try {
      for (const key of asked)
        values[key] = storeSecret(board, key, await readPassword(key, '-', `Secret for ${key}: `));
      await changeSettings(board, values, options);
    } finally {
      for (const key of Object.keys(given))
        if (hasTrait(key, 'secretFile')) removeUnusedSecrets(board, key);
    }
    await adjustHostAgent(board, given);
    if (Object.keys(given).some((key) => key.startsWith('picket.mqtt.'))) await checkBridge(board);
    await reportOthers(board, given);
  });
}

/** Validates the values, writes them, and restarts if the server needs that. Throws CommandError. */
export async function changeSettings(
  board: LocalBoard,
  values: Values,
  { force, wait }: Pick<RestartFlags, 'force' | 'wait'>,
): Promise<void> {
  const edit = (): Buffer => setLines(fs.readFileSync(board.file), values);
  const planned = edit();
  if (board.config.isFromUp)
    warn('picket up overwrites this file at its next start, and does not restart a stopped server');
  forgetUndoIfServed(board);
  // The refusal of another command says nothing about the interrupted change.
  const isRepeat = readUndo(board) !== undefined && planned.equals(fs.readFileSync(board.file));
  const text = decodeText(planned);
  const warnings = await validate(board, text, values, force).catch(async (error: unknown) => {
    if (!isRepeat || isRunning(board)) throw error;
    print('Undoing the change of an interrupted picket config, and starting the server again.');
    undo(board);
    await safeRestart(board, { force, waitMs: wait });
    forgetUndo(board);
    throw error;
  });
  for (const warning of warnings) warn(warning);
  const keys = Object.keys(values).join(', ');
  if (!(await needsRestart(board, text, values))) {
    const bytes = edit();
    const isSame = bytes.equals(fs.readFileSync(board.file));
    if (!isSame) writeEdit({ file: board.file, bytes });
    forgetUndo(board);
    const effect = isRunning(board) ? 'No restart is needed' : 'The server is not running';
    return print(`${isSame ? 'Unchanged' : 'Changed'}: ${keys}. ${effect}.`);
  }
  let outcome: RestartOutcome;
  try {
    outcome = await safeRestart(board, {
      force,
      waitMs: wait,
      // Another command may edit the file while this one waits. The restart checks it again.
      change: () => writeWithUndo(board, edit()),
      undo: () => undo(board),
    });
  } catch (error) {
    if (isRepeat && readUndo(board) !== undefined && (await runsOtherFile(board))) {
      undo(board);
      warn('the change of an interrupted picket config was undone');
    }
    if (readUndo(board) === undefined && isRunning(board)) forgetUndo(board);
    throw error;
  }
  forgetUndo(board);
  const state = outcome === 'serving' ? 'is serving' : 'runs, but the ensemble still has no leader';
  print(`Changed: ${keys}. The server ${state}.`);
}

function parseValues(board: LocalBoard, action: 'set' | 'unset', words: readonly string[]): Values {
  const read = board.read();
  const values = new Map<string, string | null>();
  for (const [index, word] of words.entries()) {
    const [, written = '', text] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    // Do not repeat the argument: it may be a password.
    if (written === '' || (text === undefined) !== (action === 'unset')) {
      const form = action === 'set' ? 'KEY=VALUE, without spaces around =' : 'a key, without =';
      throw new CommandError(`argument ${index + 1} must be ${form}`);
    }
    const key = keyOf(written);
    checkKey(key, text === undefined, read);
    let value = text?.trim() ?? null;
    if (value === '')
      throw new CommandError(`${key} has no value; use ${picket('config unset')} ${key}`);
    if (value !== null && /\p{Cc}/u.test(value))
      throw new CommandError(`${key}: the value has a line break or a control character`);
    // The server has another working directory.
    if (value !== null && hasTrait(key, 'file') && /^[\w.]/.test(value))
      value = path.resolve(value);
    if (values.has(key) && values.get(key) !== value)
      throw new CommandError(`${key} is given twice; give one value`);
    values.set(key, value);
  }
  return Object.fromEntries(values);
}

async function needsRestart(board: LocalBoard, text: string, values: Values): Promise<boolean> {
  // A server that was stopped on purpose stays stopped.
  if (!isRunning(board))
    return (
      isUnfinished(board) || /failed|^activating/.test(board.server.unit?.get('ActiveState') ?? '')
    );
  const view = await queryOwnServer(board);
  const [before, after] = [board.read(), readConfig(text, { file: board.file })];
  const keys = Object.keys(values);
  const isOutdated = await runsOtherFile(board);
  if (readUndo(board) !== undefined) {
    const role = view?.boards.find(({ sid }) => sid === view.askedSid)?.role;
    if (!isServingRole(role) || isOutdated) return true;
  }
  const compare = comparerOf(after.config, view);
  return keys.some((key) => {
    if (findKnownKey(key)?.status !== 'supported') return false;
    // With reconfiguration, the server and the host agent reload domains and relays.
    if (hasTrait(key, 'reloaded') && isReconfigurable(before.config)) return false;
    if (compare(key) !== 'unknown') return compare(key) === 'differs';
    return before.settings.text(key) !== after.settings.text(key) || isOutdated;
  });
}

/** Whether the server runs, and has not confirmed that it started with the present zoo.cfg. */
async function runsOtherFile(board: LocalBoard): Promise<boolean> {
  if (!isRunning(board)) return false;
  return (await queryChangedFiles(board.server.config.dataDir))?.includes('config') ?? true;
}

/** The server runs without its broker, so a wrong address or login does not fail the restart. */
async function checkBridge(board: LocalBoard): Promise<void> {
  await poll(BRIDGE_WAIT_MS, async () => {
    const { state, reason } = (await queryOwnServer(board))?.mqtt ?? {};
    if (state === 'disconnected') warn(`the MQTT bridge cannot connect: ${reason}`);
    return state !== 'connecting';
  });
}

async function reportOthers(board: LocalBoard, given: Values): Promise<void> {
  const read = board.read();
  const shared = Object.entries(given).filter(([key, it]) => isCompared(key) && !isLocal(key, it));
  if (shared.length === 0) return;
  const others = (await surveySettings(read)).filter(({ sid }) => sid !== read.config.sid);
  const keys = shared.map(([key]) => key);
  const pasted = shared.filter(([key, value]) => value === null || !isSecret(key, value));
  const lines = describeOthers(others, keys, Object.fromEntries(pasted), 'whole');
  const files = pasted.flatMap(([key, it]) =>
    hasTrait(key, 'file') && it?.startsWith('/') ? it : [],
  );
  if (lines.length > 0 && files.length > 0) lines.push(`They also need ${files.join(' and ')}.`);
  if (lines.length > 0 && pasted.length < shared.length)
    lines.push('Add the values that are not shown, because they may contain a secret.');
  if (lines.length === 0 && others.length > 0)
    lines.push(`All boards agree on ${keys.join(', ')}.`);
  // The commands are for other boards, so they keep the name picket.
  for (const line of lines) process.stdout.write(`${printable(line)}\n`);
}
