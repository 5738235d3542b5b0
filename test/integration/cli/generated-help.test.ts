/** The man page and the bash completion, which are generated from the commands' definitions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generateManPage } from '../../../deploy/debian/man-page.ts';
import { createProgram } from '../../../node/tools/cli/command-line.ts';
import { flattenCommands } from '../../../node/tools/cli/completion/command-tree.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { run } from '../../helpers/system/processes.ts';
import { lacksPrograms } from '../../helpers/system/system-commands.ts';

test('the man page has every command, with its arguments and options', () => {
  const picket = createProgram('picket', () => undefined);
  const page = generateManPage(picket, { version: '1.2.3', date: new Date(0) });
  const sections = page.replaceAll('\\-', '-').split('\n.SS ');
  for (const { words, command } of flattenCommands(picket).slice(1)) {
    const section = sections.find((it) => it.startsWith(`${words} ${command.usage()}\n`));
    assert.ok(section, `${words} is missing`);
    for (const { flags } of command.options) assert.ok(section.includes(flags), flags);
  }
});

const skip = lacksPrograms('bash');

test('picket completion completes commands, actions and options in bash', { skip }, async () => {
  const script = `${await picketOutput(['completion'])}
    COMP_WORDS=(picket "$@") COMP_CWORD=$#; _picket; echo "\${COMPREPLY[@]}"`;
  for (const [input, expected] of [
    ['se', 'set server sensor-plan setting set-aside'],
    ['log dump --l', '--log-dir'],
    ['members --f', '--forget'],
    ['power o', 'off on'],
    ['power off o', ''],
    ['cli -s', '-server'],
    ['help doc', 'doctor'],
    ['help operate/rec', 'operate/recovery'],
  ] as const) {
    assert.equal(await run('bash', ['-c', script, 'bash', ...input.split(' ')]), `${expected}\n`);
  }
});
