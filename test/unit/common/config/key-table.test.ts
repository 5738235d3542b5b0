/** What holds for every row of the table of `picket.*` keys, including a new one. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { inspect } from 'node:util';
import { sharedSettings } from '../../../../node/common/config/config-text.ts';
import { hasTrait } from '../../../../node/common/config/keys/key-traits.ts';
import { KNOWN_KEYS } from '../../../../node/common/config/keys/known-keys.ts';
import {
  KEY_ROWS,
  PICKET_KEYS,
  SERVER_KEYS,
} from '../../../../node/common/config/keys/picket-keys.ts';
import { readConfig } from '../../../../node/common/config/load-config.ts';
import { filesIn, readFile } from '../../../helpers/repository/source-files.ts';

/** Each key accepts one of these that is not its default. A new format may need another. */
const GOOD = ['true', 'false', '/a', 'a', 'a=b', 'gpio6', 'mqtts://broker', '10.0.0.1'];
const BAD = ['banana', 'http://+', ''];

function load(...lines: string[]) {
  const text = ['dataDir=/data', 'server.1=a:2888:3888', ...lines].join('\n');
  const readText = (file: string) => (file === '/data/myid' ? '1' : undefined);
  const read = readConfig(text, { file: 'zoo.cfg', readText, hostNames: [] });
  const values: Record<string, unknown> = read.config.keys;
  return { ...read, values };
}

function goodLine(key: string): string {
  const { min, max, choices = [], parse } = KEY_ROWS.get(key) ?? assert.fail(`${key} has no row`);
  const fallback = load().values[key];
  const good = [...choices, String(max), String(min), ...GOOD].find((text) => {
    let isValid = true;
    const value = parse(text, () => {
      isValid = false;
    });
    return isValid && value !== fallback;
  });
  return `${key}=${good ?? assert.fail(`${key} accepts no value in GOOD`)}`;
}

/** The lines without which `key` has no effect. */
function neededLines(key: string): string[] {
  const needs = KEY_ROWS.get(key)?.needs;
  return needs === undefined ? [] : [...neededLines(needs), goodLine(needs)];
}

function isRejected(key: string, value: unknown): boolean {
  const { findings } = load(...neededLines(key), `${key}=${value}`);
  return findings.problems.some((problem) => problem.key === key);
}

describe('every picket.* key', () => {
  it('has a row', () => {
    const known = KNOWN_KEYS.map(({ name }) => name).filter((name) => name.startsWith('picket.'));
    assert.deepEqual(known, [...KEY_ROWS.keys(), ...Object.keys(SERVER_KEYS)]);
  });

  it('is read into the configuration', () => {
    const defaults = load().values;
    for (const key of KEY_ROWS.keys()) {
      assert.notDeepEqual(load(...neededLines(key), goodLine(key)).values[key], defaults[key], key);
    }
  });

  it('is used outside the table', () => {
    const sources = [...filesIn('node', '.ts'), ...filesIn('firmware-host', '.ts')]
      .filter(({ name }) => !name.endsWith('/picket-keys.ts'))
      .map(({ text }) => text)
      .join();
    // The readers of these families compose the names.
    const family = /^picket\.(fault\.(?!policy)|mqtt\.(keyStore|enabledProtocols|ciphersuites))/;
    const unused = [...KEY_ROWS.keys()].filter(
      (it) => !family.test(it) && !sources.includes(`'${it}'`),
    );
    assert.deepEqual(unused, []);
  });

  it('rejects a bad value, and a number outside its range', () => {
    const keys = [...KEY_ROWS.keys(), ...Object.keys(SERVER_KEYS).map((prefix) => `${prefix}1`)];
    for (const key of keys) {
      const { min, max, parse } = KEY_ROWS.get(key) ?? {};
      // Any text can be a name, a path or a password.
      if (parse === String || hasTrait(key, 'secret')) continue;
      assert.ok(
        BAD.some((value) => isRejected(key, value)),
        key,
      );
      if (min === undefined || max === undefined) continue;
      for (const value of ['banana', min - 1, max + 1]) assert.ok(isRejected(key, value), key);
    }
  });

  it('is ignored, with a warning, while the key that it needs is off', () => {
    const keys = [...KEY_ROWS.keys()];
    for (const [key, { needs }] of KEY_ROWS) {
      if (needs === undefined) continue;
      assert.ok(keys.slice(0, keys.indexOf(key)).includes(needs), `${needs} must precede ${key}`);
      const { findings, values } = load(...neededLines(needs), `${key}=+#`);
      assert.deepEqual([findings.problems, values[key]], [[], load().values[key]]);
      assert.ok(findings.warnings.join().includes(`${key}: has no effect without ${needs}`), key);
    }
  });

  it('stays out of logs and reports if its name suggests a secret', () => {
    const keys = [...KEY_ROWS.keys()].filter((key) => /(password|secret|token|key)$/i.test(key));
    assert.ok(keys.length > 0);
    for (const key of keys) {
      const { config } = load(...neededLines(key), `${key}=hunter2`);
      assert.doesNotMatch(inspect([config, sharedSettings(config)], { depth: null }), /hunter2/);
      assert.deepEqual([hasTrait(key, 'secret'), hasTrait(key, 'shown')], [true, false], key);
    }
  });
});

describe('the playbooks agree with the table', () => {
  const python = (name: string): string => readFile(`ansible/plugins/${name}.py`).text;

  it('on secrets, shared files and the keys of a server', () => {
    const source = python('module_utils/zoo_cfg');
    const patternOf = (name: string): RegExp => {
      const [, pattern] = new RegExp(`^${name} = re.compile\\(r'(.*)'`, 'm').exec(source) ?? [];
      return new RegExp(`^(?:${pattern?.replace('(?i)', '')})$`, 'i');
    };
    for (const key of [...KEY_ROWS.keys(), ...Object.keys(SERVER_KEYS).map((it) => `${it}1`)]) {
      assert.equal(patternOf('_SECRET').test(key), hasTrait(key, 'secret'), key);
      for (const name of ['_OF_SERVER', '_OF_MEMBER'])
        assert.equal(patternOf(name).test(key), !KEY_ROWS.has(key), key);
    }
    const shared = python('module_utils/peer/shared_files').match(/(?<=')picket\.[\w.]+/g);
    assert.ok(shared?.every((key) => KEY_ROWS.has(key) && hasTrait(key, 'file')));
  });

  it('on ranges and choices', () => {
    const source = python('plugin_utils/mqtt_settings').replaceAll(/(?<=\d)_/g, '');
    const ranges = [...source.matchAll(/'([\w.]+)', _number\((\d+), ([\d *]+)\)/g)];
    assert.ok(ranges.length > 0);
    for (const [, key = '', min, product = ''] of ranges) {
      const max = product.split('*').reduce((result, factor) => result * Number(factor), 1);
      const row = KEY_ROWS.get(key);
      assert.deepEqual([key, Number(min), max], [key, row?.min, row?.max]);
    }
    const pages = /^PAGES = (.*)/m.exec(python('plugin_utils/inventory'))?.[1];
    assert.deepEqual(pages?.match(/\w+/g), PICKET_KEYS['picket.page'].choices);
  });
});
