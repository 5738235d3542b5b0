/** What a user does in a board's terminal, for the trials without playbooks. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { type Program, until } from '../helpers/system/processes.ts';
import type { Board } from './rig/board.ts';
import { WAIT_MS } from './site.ts';

const CTRL_C = '\x03';

/** Passes the `join` command that `script` prints to `work`, and resolves to the inviter's output. */
export async function withInvitation(
  board: Board,
  script: string,
  work: (command: string) => Promise<void>,
): Promise<string> {
  const terminal = board.openTerminal(script);
  try {
    const [command] = await terminal.waitFor(
      /(?:echo \w+ \| )?sudo picket join \S+(?=\s)/,
      WAIT_MS,
    );
    await work(command);
  } finally {
    await interrupt(terminal);
  }
  assert.match(terminal.output, /The invitation has ended.*Connect string/s);
  return terminal.output;
}

export async function interrupt(terminal: Program): Promise<void> {
  terminal.write(CTRL_C);
  await terminal.awaitExit(WAIT_MS);
}

/** Unlike `waitForOutput`, this outlasts a reboot and the delay of automatic voters. */
export async function awaitOutput(board: Board, script: string, pattern: RegExp): Promise<void> {
  let output = '';
  const isMatch = async (): Promise<boolean> => {
    output = await board.shAsUser(script).catch(String);
    return pattern.test(output);
  };
  await until(script, WAIT_MS, isMatch, 1000).catch(() => assert.match(output, pattern));
}

export async function timed<T>(t: TestContext, what: string, work: () => Promise<T>): Promise<T> {
  const startMs = performance.now();
  const result = await work();
  t.diagnostic(`${what} took ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
  return result;
}
