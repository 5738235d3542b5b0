/** The keys for the host agent's sources of mains and UPS status. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ConfigError } from '../../../../node/common/config/config-error.ts';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import type { SupplyConfig } from '../../../../node/common/config/peer-config.ts';

function load(...lines: string[]): SupplyConfig {
  const text = ['dataDir=/var/lib/picket', 'clientPort=2181', ...lines].join('\n');
  const { config, warnings } = loadConfig(text, {
    file: 'zoo.cfg',
    readText: () => undefined,
    hostNames: [],
  });
  assert.deepEqual(warnings, []);
  return config.supplies;
}

describe('picket.ups', () => {
  it('is unset by default', () => {
    assert.deepEqual(load(), { ups: undefined, mainsLost: undefined });
  });

  for (const [text, name, host, port] of [
    ['board', 'board', 'localhost', 3493],
    ['su700@nas.local', 'su700', 'nas.local', 3493],
    ['ups@192.168.1.5:3000', 'ups', '192.168.1.5', 3000],
    ['ups@[fd00::5]:3000', 'ups', 'fd00::5', 3000],
  ] as const) {
    it(`accepts ${text}, as upsc does`, () => {
      assert.deepEqual(load(`picket.ups=${text}`).ups, { name, host, port });
    });
  }

  for (const text of ['@nas', 'a b@nas', 'ups@', 'ups@nas:0', 'ups@nas:70000', 'ups@a@b']) {
    it(`rejects ${text}`, () => {
      assert.throws(() => load(`picket.ups=${text}`), /picket\.ups=.*must be NAME.*upsc/);
    });
  }
});

describe('picket.mainsLost', () => {
  it('is a GPIO line with an optional active level', () => {
    for (const [text, offset, isLostWhenHigh] of [
      ['gpio6', 6, true],
      ['GPIO6,high', 6, true],
      ['gpio17,low', 17, false],
    ] as const) {
      assert.deepEqual(load(`picket.mainsLost=${text}`).mainsLost, { offset, isLostWhenHigh });
    }
  });

  it('rejects a line that is not on the header, and an invalid level', () => {
    for (const text of ['6', 'gpio28', 'gpio6,up', 'gpio']) {
      assert.throws(() => load(`picket.mainsLost=${text}`), ConfigError, text);
    }
  });
});
