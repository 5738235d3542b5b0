/** Every option that takes a duration has the same grammar. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from 'commander';
import { createProgram } from '../../../../node/tools/cli/command-line.ts';

const withSubcommands = (it: Command): Command[] => [it, ...it.commands.flatMap(withSubcommands)];
const options = withSubcommands(createProgram('picket', () => undefined)).flatMap((command) =>
  command.options
    .filter(({ flags }) => /--wait|<(time|seconds)>/.test(flags))
    .map((option) => ({
      name: `${command.name()} ${option.long}`,
      parse: (text: string) => option.parseArg?.(text, 0),
    })),
);

test('every duration option takes seconds, with or without a unit, and minutes and hours', () => {
  const names = options.map(({ name }) => name);
  for (const name of ['backup --wait', 'remove --wait', 'lock --wait', 'bench --duration'])
    assert.ok(names.includes(name), name);
  for (const { name, parse } of options) {
    const parsed = ['30', '30s', '7.5', '.5m', '2m', '1h'].map(parse);
    assert.deepEqual(parsed, [30_000, 30_000, 7500, 30_000, 120_000, 3_600_000], name);
  }
});

test('every duration option refuses other text with its range and an example', () => {
  for (const { name, parse } of options) {
    for (const text of ['', 's', '-5', '1e1', '0x10', '30ms', '1m30s', '999h'])
      assert.throws(() => parse(text), /from [\d.]+s to \d+h, such as 30s/, `${name} ${text}`);
  }
});
