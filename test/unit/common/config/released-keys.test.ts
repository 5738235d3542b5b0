/**
 * The `picket.*` keys keep the values, messages and traits that Picket 0.8.0 gave them. The fixture
 * explains its format. Keys, fields and traits that it never names are not compared.
 */
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { formatProblem } from '../../../../node/common/config/config-error.ts';
import { sharedSettings } from '../../../../node/common/config/config-text.ts';
import { hasTrait } from '../../../../node/common/config/keys/key-traits.ts';
import { readConfig } from '../../../../node/common/config/load-config.ts';
import { isRefusedIfNew } from '../../../../node/tools/management/checks/judge.ts';
import { readFile } from '../../../helpers/repository/source-files.ts';

const FIXTURE = readFile('test/fixtures/keys-0.8.0.txt').text.replace(/^(#.*)?\n/gm, '');
const FIELDS = new Set(FIXTURE.match(/(?<=^ {2})\S+(?= = )/gm));
const TRAITS = `reloaded local defaultOnly perServer file secret secretFile clusterKeyFile freeText
  linkProtection access risky`.split(/\s+/) as Parameters<typeof hasTrait>[1][];
const FILES: Readonly<Record<string, string>> = {
  '/data/myid': '1',
  '/key': 'Zk3pQ9xV7bLm2TnR8cYw4HdF6sGa1JeU',
  '/login': 'ann:secret',
};

function* flatten(value: unknown, path: string): Generator<[string, string]> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
    const entries = value instanceof Map ? value : Object.entries(value);
    for (const [name, field] of entries) yield* flatten(field, path ? `${path}.${name}` : name);
  } else if (value !== undefined) yield [path, JSON.stringify(value)];
}

function load(lines: string) {
  const { config, findings } = readConfig(lines.replaceAll(' & ', '\n'), {
    file: 'zoo.cfg',
    readText: (file) => FILES[file],
    hostNames: [],
  });
  const messages = [...findings.problems, ...findings.warningDetails].map((it, index) => {
    const warning = isRefusedIfNew(it) ? 'refused' : 'warning';
    const severity = index < findings.problems.length ? 'error' : warning;
    return formatProblem({ ...it, file: severity, line: undefined });
  });
  return {
    fields: new Map(flatten({ ...config, reported: sharedSettings(config) }, '')),
    messages,
  };
}

/** What `lines` change when they are added to `base`. */
function describeChange(base: string, lines: string): string[] {
  const before = base === '' ? undefined : load(base);
  const { fields, messages } = load(`${base} & ${lines}`);
  const changed = [...FIELDS].sort().filter((it) => fields.get(it) !== before?.fields.get(it));
  return [
    ...changed.map((it) => `${it} = ${fields.get(it)}`),
    ...messages.filter((it) => !before?.messages.includes(it)),
  ];
}

test('the keys of Picket 0.8.0 are read as they were', (context) => {
  context.mock.method(process, 'constrainedMemory', () => 256 * 1024 * 1024);
  const entries = FIXTURE.trimEnd().split(/\n(?! )/);
  assert.ok(entries.length > 200);
  let base = '';
  const actual = entries.map((entry) => {
    const [heading = '', kind, lines = ''] = /^(\w+) (.*)/.exec(entry) ?? [];
    if (kind === 'traits') {
      const [key = ''] = lines.split(':');
      return [`traits ${key}:`, ...TRAITS.filter((it) => hasTrait(key, it))].join(' ');
    }
    const outcome = describeChange(base, lines);
    if (kind === 'add') base += ` & ${lines}`;
    return [heading, ...outcome].join('\n  ');
  });
  for (const [index, entry] of entries.entries()) assert.equal(actual[index], entry);
});
