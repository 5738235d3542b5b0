/** Every command that takes a zoo.cfg takes it as an argument, as --config, or by default. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { splitArguments } from '../../../node/tools/cli/check/setting-command.ts';
import { createProgram } from '../../../node/tools/cli/command-line.ts';
import { flattenCommands } from '../../../node/tools/cli/completion/command-tree.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';

const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-config-option-'));
after(() => fs.rmSync(directory, { recursive: true }));
const file = path.join(directory, 'zoo.cfg');
fs.writeFileSync(file, `dataDir=${directory}/data\nclientPort=21999\n`);

/** Parses the command line without running it. Returns the first argument and --config. */
async function parse(line: string): Promise<unknown[]> {
  const program = createProgram('picket', () => undefined);
  let received: unknown[] = [];
  for (const { command } of flattenCommands(program)) {
    command.configureOutput({ writeErr: () => undefined }).action((first) => {
      received = [first, command.opts<{ config?: string }>().config];
    });
  }
  await program.parseAsync(line.split(' '), { from: 'user' });
  return received;
}

const COMMANDS =
  'server,host,await-space,check,doctor,members,recover,set-aside,mqtt status,mqtt take-over,' +
  'mqtt resync,export --to out,log dump,log verify,log wear';

for (const command of COMMANDS.split(',')) {
  test(`picket ${command} takes its file in each way, but not two files`, async () => {
    assert.equal((await parse(command))[0], '/etc/picket/zoo.cfg');
    for (const args of ['a.cfg', '--config a.cfg', 'a.cfg --config ./a.cfg'])
      assert.equal((await parse(`${command} ${args}`))[0], 'a.cfg');
    await assert.rejects(parse(`${command} a.cfg --config b.cfg`), /give only one/);
  });
}

test('members passes --config on to its subcommand', async () => {
  assert.deepEqual(await parse('members --config a.cfg remove 4'), [4, 'a.cfg']);
  assert.deepEqual(await parse('members remove 4 --config a.cfg'), [4, 'a.cfg']);
  assert.deepEqual(await parse('members remove 4'), [4, undefined]);
});

test('setting tells a file from a key', async () => {
  assert.deepEqual(splitArguments(['dataDir', 'x'], false), { keys: ['dataDir', 'x'] });
  assert.deepEqual(splitArguments(['missing', 'x'], false), { file: 'missing', keys: ['x'] });
  assert.equal((await runPicket(['setting', '--config', file, 'clientPort'])).stdout, '21999\n');
  const { code, stderr } = await runPicket(['setting', 'b.cfg', 'clientPort', '--config', file]);
  assert.equal(code, 2);
  assert.match(stderr, /give only one/);
});

test('board and log verify read the file given with --config', async () => {
  assert.match((await runPicket(['board', '--config', `${file}x`])).stderr, /zoo\.cfgx/);
  const { stderr } = await runPicket(['log', 'verify', '--config', file]);
  assert.ok(stderr.includes(`${directory}/data/`), stderr);
});
