/** Gives the same bad settings to every entrance. They differ only in whether they refuse. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { availableMemory } from '../../../node/common/config/available-memory.ts';
import { defaultTreeBytes } from '../../../node/core/memory-budget.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { linkCollection, PYTHON, PYTHON_SKIP_REASON } from '../../helpers/commands/ansible.ts';
import { MAIN, runPicket } from '../../helpers/commands/run-picket.ts';
import { SetupBoard } from '../../helpers/commands/setup-board.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { killAll, run } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const TREE_BYTES = defaultTreeBytes(availableMemory());
/** A scenario may set these, and --force overrides their refusal. */
const NUMBERS = new Map([
  ['tickTime=2', /tickTime: the value means 2 milliseconds \(for 2 seconds, write 2000\)/],
  ['syncLimit=10000', /syncLimit: the value means 10000 ticks; use at most 999/],
  [`picket.tree.bytesMax=${TREE_BYTES + 1}`, RegExp(`bytesMax: exceeds the ${TREE_BYTES} bytes`)],
]);
const SETTINGS = new Map([
  ...NUMBERS,
  ['audit.enable=on', /audit.enable: is treated as false/],
  ['4lw.commands.whitelist=stats', /whitelist: .*stats/],
  ['picket.mqtt.catchUp=true', /catchUp: has no effect without/],
]);
const LINES = [...SETTINGS.keys()];
const WITH_PYTHON = { skip: PYTHON_SKIP_REASON };

function assertNames(output: string, settings = SETTINGS): void {
  for (const message of settings.values()) assert.match(output, message);
}

/** Runs the validation of `site` for a board that has `had`, in an ensemble that has `served`. */
function checkPlan(lines: string[], had: string[] = [], served: string[] = []): Promise<string> {
  const dir = tempDir();
  const program = path.join(dir, 'picket');
  fs.writeFileSync(program, `#!/bin/sh\nexec '${process.execPath}' '${MAIN}' "$@"\n`, {
    mode: 0o755,
  });
  const script = path.join(REPO_DIR, 'test/integration/cli/check_plan.py');
  const args = [script, program, ...[lines, had, served].map((it) => it.join('\n'))];
  return run(PYTHON, args, { env: linkCollection(dir) });
}

test('check warns, and keeps its exit code', async () => {
  const { code, output } = await runPicket(['check', (await SetupBoard.create(...LINES)).file]);
  assert.equal(code, 0);
  assertNames(output);
});

test('config set refuses new values, and warns of those that the file has', async () => {
  const board = await SetupBoard.create();
  const command = `config set ${LINES.join(' ')}`;
  const { code, output } = await board.run(command);
  assert.equal(code, ExitCode.invalidInvocation);
  assertNames(output);
  assertNames(await board.succeeds(`config set --force ${[...NUMBERS.keys()].join(' ')}`), NUMBERS);
  board.set(...LINES);
  assertNames(await board.succeeds(command));
});

test('init warns of the values that the file has', async (t) => {
  t.after(killAll);
  const program = (await SetupBoard.create(...LINES)).start('init', {}, false);
  await program.waitFor(/Start the server in/);
  assertNames(program.output);
});

test('the lab warns', async () => {
  const file = path.join(tempDir(), 'scenario.yaml');
  const settings = [...NUMBERS.keys()].map((it) => `  ${it.replace('=', ': ')}\n`).join('');
  fs.writeFileSync(file, `settings:\n${settings}steps: unplug the leader for 3s\n`);
  const { code, output } = await runPicket(['lab', 'show', file]);
  assert.equal(code, 0);
  assertNames(output, NUMBERS);
  assert.match(output, /scenario.yaml:2: tickTime/);
});

test('site refuses new values, and warns of those that are in use', WITH_PYTHON, async () => {
  for (const [output, outcome] of [
    [await checkPlan(LINES), /^refused: .*no server was changed/],
    [await checkPlan(LINES, LINES), /^accepted/],
    [await checkPlan(LINES, [], LINES), /^accepted/],
  ] as const) {
    assert.match(output, outcome);
    assertNames(output);
  }
  assert.match(await checkPlan(['tickTme=500']), /^refused: .*did you mean tickTime/);
  assert.match(await checkPlan(['picket.sasl.jaasFile=/tmp/a']), /^refused: .*cannot see \/tmp/s);
});

test('site accepts a new value whose warning names a risk', WITH_PYTHON, async () => {
  const lines = ['skipACL=yes', 'reconfigEnabled=true', 'server.2=127.0.0.2:2888:3888'];
  assert.match(await checkPlan(lines), /^accepted/);
});

test('check names more members than a leader accepts', async () => {
  const check = async (count: number): Promise<string> => {
    const lines = Array.from({ length: count }, (_, i) => `server.${i + 1}=127.0.1.${i + 1}:2:3`);
    return (await runPicket(['check', (await SetupBoard.create(...lines)).file])).output;
  };
  assert.match(await check(130), /server\.130: 130 members: a leader accepts 128 others/);
  assert.doesNotMatch(await check(129), /a leader accepts/);
});
