/**
 * Simulates a new user outside the checkout: a shell without npm's PATH entries, in which the
 * commands that `picket up` prints are pasted verbatim.
 */
import assert from 'node:assert/strict';
import { Program, until } from '../system/processes.ts';
import { freeBasePort } from './up.ts';

const WAIT_MS = 60_000;

/** `folders` are prepended to the PATH. */
export function runInShell(cwd: string, line: string, folders: readonly string[] = []): Program {
  const { PATH = '' } = process.env;
  const inheritedPath = PATH.split(':').filter((it) => !it.endsWith('node_modules/.bin'));
  return new Program('sh', ['-c', line], {
    cwd,
    env: { PATH: [...folders, ...inheritedPath].join(':') },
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
export async function runPrintedCommands(
  cwd: string,
  command: string,
  folders: readonly string[] = [],
): Promise<void> {
  const line = `${command} up --base-port ${await freeBasePort(5)}`;
  const up = runInShell(cwd, line, folders);
  await up.waitFor(/Ctrl-C/, WAIT_MS);
  const cliCommand = textAfterLabel(up, 'Try it');
  assert.ok(cliCommand.startsWith(`${command} cli `), cliCommand);
  assert.match(
    await runInShell(cwd, `${cliCommand} create /osgi hello`, folders).awaitSuccess(),
    /Created/,
  );
  for (const file of ['', 'mqtt.js', 'mqtt.esm.js']) {
    const response = await fetch(textAfterLabel(up, 'Live example page') + file);
    assert.match(await response.text(), /followTree|MqttClient/, file);
  }

  await runInShell(cwd, textAfterLabel(up, 'Kill the leader')).awaitSuccess();
  await up.waitFor(/server \d is now the leader/, WAIT_MS);
  const restart = textAfterLabel(up, 'restart it in another terminal:');
  // Any survivor's `status` advises a command that works in this shell.
  const servers = textAfterLabel(up, 'Clients connect to');
  const advice = await until('the advice', WAIT_MS, async () => {
    const { stdout } = await runInShell(
      cwd,
      `${command} status --server ${servers}`,
      folders,
    ).awaitExit(WAIT_MS);
    return /start it:\n +(.*)/.exec(stdout)?.[1];
  });
  for (const it of [restart, advice]) assert.ok(it.startsWith(`${command} server `), it);
  const restarted = runInShell(cwd, advice, folders);
  await up.waitFor(/server \d is back/, WAIT_MS);

  const second = runInShell(cwd, line, folders);
  await second.waitFor(/To stop them: .*\n/, WAIT_MS);
  await runInShell(cwd, textAfterLabel(second, 'To stop them:')).awaitSuccess();
  await Promise.all([up.exited, restarted.exited]);

  const resizedUp = runInShell(cwd, `${line} --peers 5`, folders);
  await resizedUp.waitFor(/grows from 3 to 5 servers/, WAIT_MS);
  await resizedUp.waitFor(/Ctrl-C/, WAIT_MS);
  assert.match(
    await runInShell(cwd, `${cliCommand} get /osgi`, folders).awaitSuccess(),
    /^hello$/m,
  );
  await resizedUp.stop('SIGINT');
}
