/** The `picket.fault.*` keys, which limit the actions that board signals trigger. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ConfigError } from '../../../../node/common/config/config-error.ts';
import { type LoadedConfig, loadConfig } from '../../../../node/common/config/load-config.ts';
import { parseBoardModel } from '../../../../node/common/signals/board-model.ts';
import { FaultPolicy } from '../../../../node/common/signals/fault-policy.ts';
import { DEFAULT_FAULT_RULES, mayHalt } from '../../../../node/common/signals/fault-rules.ts';

function load(...lines: string[]): LoadedConfig {
  const text = ['dataDir=/var/lib/picket', 'clientPort=2181', ...lines].join('\n');
  return loadConfig(text, { file: 'zoo.cfg', readText: () => undefined, hostNames: [] });
}

function problems(...lines: string[]): string[] {
  try {
    load(...lines);
  } catch (error) {
    assert.ok(error instanceof ConfigError);
    return error.problems.map(({ key, value, message }) => `${key}=${value}: ${message}`);
  }
  return assert.fail('the configuration was accepted');
}

describe('picket.fault', () => {
  it('uses the defaults if no key is set', () => {
    assert.deepEqual(load().config.faults, DEFAULT_FAULT_RULES);
  });

  it('changes or disables the action of a signal, and changes its limit', () => {
    const { config, warnings } = load(
      'picket.fault.heat=Degrade',
      'picket.fault.heat.limit=75',
      'picket.fault.inputVoltage.limit=4.65',
      'picket.fault.wear=off',
      'picket.fault.policy=Act',
      'picket.trial=true',
    );
    assert.deepEqual(warnings, []);
    const expected: typeof config.faults = {
      isTrial: true,
      mode: 'act',
      maxActions: new Map([
        ['heat', 'degrade'],
        ['wear', 'off'],
      ]),
      limits: new Map([
        ['heat', 75],
        ['inputVoltage', 4.65],
      ]),
    };
    assert.deepEqual(config.faults, expected);
  });

  it("rejects an action above the signal's maximum", () => {
    const suffix = ': this signal cannot trigger a stronger action';
    assert.deepEqual(
      problems(
        'picket.fault.wear=halt',
        'picket.fault.link=degrade',
        'picket.fault.heat=stop',
        'picket.fault.heat.limit=120',
        'picket.fault.memory.limit=ten',
      ),
      [
        `picket.fault.wear=halt: must be off, observe or degrade${suffix}`,
        `picket.fault.link=degrade: must be off or observe${suffix}`,
        'picket.fault.heat=stop: must be off, observe, degrade or halt',
        'picket.fault.heat.limit=120: must be a number from 50 to 110',
        'picket.fault.memory.limit=ten: must be a number from 6 to 100',
      ],
    );
  });

  it('rejects an unknown policy', () => {
    assert.deepEqual(problems('picket.fault.policy=true'), [
      'picket.fault.policy=true: must be auto, act or observe',
    ]);
  });

  it('forbids halts with the policy observe, except for a UPS alarm', () => {
    const { faults } = load('picket.fault.policy=observe').config;
    assert.deepEqual([mayHalt(faults, 'heat'), mayHalt(faults, 'battery')], [false, true]);
  });

  it('warns about an unknown key and suggests the intended one', () => {
    const { warnings } = load('picket.fault.voltage.limit=4', 'picket.fault.haet=off');
    assert.match(
      warnings.join('\n'),
      /voltage\.limit: is not a Picket.*\n.*did you mean picket\.fault\.heat\?/,
    );
  });

  it('limits the action of every signal to observe with picket.trial', () => {
    const { faults: rules } = load('picket.trial=yes').config;
    const model = parseBoardModel('Raspberry Pi 5 Model B Rev 1.0');
    const { rows } = new FaultPolicy({ model, rules, trips: {} });
    assert.deepEqual([...new Set(rows.map(({ action }) => action))], ['observe']);
  });
});
