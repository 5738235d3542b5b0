/**
 * Simulates a new user outside the checkout: a shell without npm's PATH entries, in which the
 * commands that `picket up` prints are pasted verbatim.
 */
import assert from 'node:assert/strict';
import { Program } from '../system/processes.ts';
import { freeBasePort } from './up.ts';

const WAIT_MS = 60_000;

/** `folders` are prepended to the PATH. */
export function shell(cwd: string, line: string, folders: readonly string[] = []): Program {
  const { PATH = '' } = process.env;
  const inherited = PATH.split(':').filter((it) => !it.endsWith('node_modules/.bin'));
  return new Program('sh', ['-c', line], {
    cwd,
    env: { PATH: [...folders, ...inherited].join(':') },
  });
}

/** The text after a label in the output, as in the banner. */
function textAfterLabel(program: Program, label: string): string {
  const [, text] = new RegExp(`^ *${label} +(.+)$`, 'm').exec(program.output) ?? [];
  assert.ok(text !== undefined, `"${label}" in the output:\n${program.output}`);
  return text;
}

/**
 * Starts three servers, kills and restarts the leader, stops all, then grows the ensemble to five.
 */
export async function useAsPrinted(
  cwd: string,
  command: string,
  folders: readonly string[] = [],
): Promise<void> {
  const line = `${command} up --base-port ${await freeBasePort(5)}`;
  const up = shell(cwd, line, folders);
  await up.waitFor(/Ctrl-C/, WAIT_MS);
  const tryIt = textAfterLabel(up, 'Try it');
  assert.ok(tryIt.startsWith(`${command} cli `), tryIt);
  assert.match(await shell(cwd, `${tryIt} create /osgi hello`, folders).succeeded(), /Created/);

  await shell(cwd, textAfterLabel(up, 'Kill the leader')).succeeded();
  await up.waitFor(/server \d is now the leader/, WAIT_MS);
  const restarted = shell(cwd, textAfterLabel(up, 'restart it in another terminal:'), folders);
  await up.waitFor(/server \d is back/, WAIT_MS);

  const second = shell(cwd, line, folders);
  await second.waitFor(/To stop them: .*\n/, WAIT_MS);
  await shell(cwd, textAfterLabel(second, 'To stop them:')).succeeded();
  await Promise.all([up.ended, restarted.ended]);

  const grown = shell(cwd, `${line} --peers 5`, folders);
  await grown.waitFor(/grows from 3 to 5 servers/, WAIT_MS);
  await grown.waitFor(/Ctrl-C/, WAIT_MS);
  assert.match(await shell(cwd, `${tryIt} get /osgi`, folders).succeeded(), /^hello$/m);
  await grown.stop('SIGINT');
}
