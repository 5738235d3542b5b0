/**
 * The fault policy over time: every rule with its hysteresis, and the most severe action of each
 * signal.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseBoardModel } from '../../../../node/common/signals/board-model.ts';
import { FaultPolicy } from '../../../../node/common/signals/fault-policy.ts';
import {
  DEFAULT_FAULT_RULES,
  type FaultRules,
} from '../../../../node/common/signals/fault-rules.ts';
import { type FaultRow, maxActionOf } from '../../../../node/common/signals/fault-table.ts';
import {
  type Finding,
  type Reading,
  SIGNALS,
  type SignalName,
} from '../../../../node/common/signals/signal.ts';

const PI_4 = parseBoardModel('Raspberry Pi 4 Model B Rev 1.4\0');
const SAMPLE_MS = 1000;
const UNKNOWN: Reading = { state: 'unknown', why: 'no response' };
const MAINS_LOST = { mains: 0 };

type Values = Partial<Record<SignalName, number | null>>;

function createPolicy(rules: Partial<FaultRules> = {}, model = PI_4): FaultPolicy {
  return new FaultPolicy({
    model,
    rules: { ...DEFAULT_FAULT_RULES, ...rules },
    trips: { critical: { zone: 'cpu-thermal', celsius: 110 } },
  });
}

/** Feeds values to a policy once per second. */
class PolicyDriver {
  nowMs = 0;
  findings: readonly Finding[] = [];
  private readonly policy: FaultPolicy;

  constructor(policy = createPolicy()) {
    this.policy = policy;
  }

  /** Null represents a sensor that does not respond. */
  feed(values: Values, seconds = 1): readonly Finding[] {
    const readings = new Map<SignalName, Reading>();
    for (const signal of SIGNALS) {
      const value = values[signal];
      if (value === null) readings.set(signal, UNKNOWN);
      if (typeof value === 'number') {
        readings.set(signal, { state: 'known', value, text: `${value}` });
      }
    }
    for (let second = 0; second < seconds; second += 1) {
      this.nowMs += SAMPLE_MS;
      this.findings = this.policy.evaluate(this.nowMs, readings);
    }
    return this.findings;
  }

  /** Feeds `values` until the predicate holds. Returns the seconds since the first reading. */
  secondsUntil(values: Values, predicate: (findings: readonly Finding[]) => boolean): number {
    const fromMs = this.nowMs + SAMPLE_MS;
    while (!predicate(this.feed(values))) {
      assert.ok(this.nowMs - fromMs < 3_600_000, 'no result within an hour');
    }
    return (this.nowMs - fromMs) / 1000;
  }

  get summaries(): string[] {
    return this.findings.map(({ signal, action, asksFirst }) => {
      return `${signal}: ${action}${asksFirst ? ', needs permission' : ''}`;
    });
  }
}

/** Returns a bad value for a rule, a good one, and one in the hysteresis band. */
function sampleValues(row: FaultRow): Record<'bad' | 'good' | 'between', Values> {
  const sign = row.bad === 'above' ? 1 : -1;
  const others = row.onlyWith === undefined ? {} : MAINS_LOST;
  const at = (value: number): Values => ({ ...others, [row.signal]: value });
  return {
    bad: at(row.limit),
    good: at(row.limit - sign * (row.hysteresis + 0.001)),
    between: at(row.limit - sign * row.hysteresis),
  };
}

it('reports slow flushes as they happened', () => {
  const reasonAfter = (...stalls: number[]): string | undefined => {
    const driver = new PolicyDriver();
    for (const stallMs of stalls) {
      for (let ms = 500; ms < stallMs; ms += SAMPLE_MS) driver.feed({ flushes: ms });
      driver.feed({ flushes: stallMs });
      driver.feed({ flushes: 5 }, 3);
    }
    return driver.findings[0]?.reason;
  };
  assert.equal(reasonAfter(2900), undefined);
  assert.equal(reasonAfter(12_000), 'a journal flush stalled for 12000');
  assert.equal(reasonAfter(1200, 2900), 'journal flushes are repeatedly slow, most recently 2900');
});

describe('each policy rule', () => {
  const { rows } = createPolicy();
  const hasFinding = (row: FaultRow) => (findings: readonly Finding[]) =>
    findings.some(({ signal, action, asksFirst }) => {
      return signal === row.signal && action === row.action && asksFirst === row.asksFirst;
    });

  for (const row of rows) {
    const name = `${row.signal}, ${row.action} from ${row.limit}`;
    const { bad, good, between } = sampleValues(row);

    it(`triggers within its duration plus one sample: ${name}`, () => {
      const seconds = new PolicyDriver().secondsUntil(bad, hasFinding(row));
      // A slow operation counts at once, and a sensor's value only at the next reading.
      const secondsMin = row.badMs / 1000 - (row.stallReason ? 1 : 0);
      assert.ok(seconds >= secondsMin && seconds <= row.badMs / 1000 + 1, `${seconds} s`);
    });

    it(`does not trigger on one bad reading, however old: ${name}`, () => {
      const driver = new PolicyDriver();
      driver.feed(good);
      driver.feed(bad);
      driver.nowMs += 3_600_000;
      assert.ok(!hasFinding(row)(driver.feed(good, 3)));
    });

    it(`neither triggers nor clears while the signal is unknown: ${name}`, () => {
      const driver = new PolicyDriver();
      const unknownValues = { ...good, [row.signal]: null };
      driver.feed(bad);
      assert.ok(!hasFinding(row)(driver.feed(unknownValues, 600)));
      driver.secondsUntil(bad, hasFinding(row));
      driver.feed(unknownValues, 600);
      assert.ok(hasFinding(row)(driver.findings));
      for (let round = 0; round < 100; round += 1) {
        driver.feed(good);
        driver.feed(unknownValues, 10);
      }
      assert.ok(hasFinding(row)(driver.findings), 'isolated good readings do not clear it');
    });

    it(`ignores readings older than its window: ${name}`, () => {
      const driver = new PolicyDriver();
      for (let round = 0; round < 20; round += 1) {
        driver.feed(bad);
        driver.feed(good, row.windowMs / 1000);
        assert.ok(!hasFinding(row)(driver.findings));
      }
    });

    it(`does not clear on one good reading or on short good periods: ${name}`, () => {
      const driver = new PolicyDriver();
      driver.secondsUntil(bad, hasFinding(row));
      driver.feed(good);
      driver.nowMs += 3_600_000;
      assert.ok(hasFinding(row)(driver.feed(good)));
      driver.feed(bad);
      for (let round = 0; round < 10; round += 1) {
        driver.feed(good, row.goodMs / 1000);
        driver.feed(row.hysteresis > 0 ? between : bad);
        assert.ok(hasFinding(row)(driver.findings));
      }
    });

    it(`clears after the signal has been good for long enough: ${name}`, () => {
      const driver = new PolicyDriver();
      driver.secondsUntil(bad, hasFinding(row));
      if (row.hysteresis > 0) {
        driver.feed(between, row.goodMs / 1000 + 5);
        assert.ok(hasFinding(row)(driver.findings), 'the hysteresis band does not count as good');
      }
      driver.feed(good, row.goodMs / 1000);
      assert.ok(hasFinding(row)(driver.findings));
      driver.feed(bad);
      const isCleared = (findings: readonly Finding[]): boolean => !hasFinding(row)(findings);
      const seconds = driver.secondsUntil(good, isCleared);
      assert.ok(seconds >= row.goodMs / 1000 && seconds <= row.goodMs / 1000 + 1, `${seconds} s`);
    });
  }

  it('is limited to the most severe action of its signal', () => {
    const maxActions = Object.fromEntries(SIGNALS.map((signal) => [signal, maxActionOf(signal)]));
    assert.deepEqual(maxActions, {
      heat: 'halt',
      voltage: 'halt',
      inputVoltage: 'halt',
      throttling: 'degrade',
      battery: 'halt',
      mains: 'degrade',
      poe: 'observe',
      fileSystem: 'degrade',
      wear: 'degrade',
      clock: 'observe',
      link: 'observe',
      memory: 'degrade',
      pauses: 'degrade',
      flushes: 'degrade',
    });
    const halts = rows.filter(({ action }) => action === 'halt');
    const immediate = halts.filter(({ asksFirst }) => !asksFirst);
    assert.deepEqual(
      immediate.map(({ signal, limit }) => `${signal} ${limit}`),
      [...['heat 105', 'battery 10']],
    );
  });
});

describe('a board', () => {
  it('is degraded and then halted as its temperature rises', () => {
    const driver = new PolicyDriver();
    driver.feed({ heat: 79.9 }, 600);
    assert.deepEqual(driver.summaries, []);
    driver.feed({ heat: 82 }, 600);
    assert.deepEqual(driver.summaries, ['heat: degrade']);
    assert.equal(driver.findings[0]?.reason, 'the processor was at 82, over its limit of 80 °C');
    driver.feed({ heat: 86 }, 61);
    assert.deepEqual(driver.summaries, ['heat: halt, needs permission']);
    assert.equal(
      driver.findings[0]?.sinceMs,
      601_000,
      'the finding dates from the first hot reading',
    );
    driver.feed({ heat: 106 }, 3);
    assert.deepEqual(driver.summaries, ['heat: halt']);
    driver.feed({ heat: 74 }, 61);
    assert.deepEqual(driver.summaries, []);
  });

  it('is degraded and then halted by repeated undervoltage', () => {
    const driver = new PolicyDriver();
    const alarm = (): void => {
      driver.feed({ voltage: 1 }, 2);
      driver.feed({ voltage: 0 }, 60);
    };
    alarm();
    assert.deepEqual(driver.summaries, [], 'a single alarm may be a bumped plug');
    for (let round = 0; round < 3; round += 1) {
      alarm();
      assert.deepEqual(driver.summaries, ['voltage: degrade']);
    }
    alarm();
    assert.deepEqual(driver.summaries, ['voltage: halt, needs permission']);
    driver.feed({ voltage: 0 }, 300);
    assert.deepEqual(driver.summaries, []);
  });

  it('is degraded on battery power, and halted when the UPS is nearly empty', () => {
    const driver = new PolicyDriver();
    driver.feed({ mains: 1, battery: 4 }, 600);
    assert.deepEqual(driver.summaries, [], 'a charging battery is not a fault');
    driver.feed({ mains: 0, battery: 50 }, 10);
    assert.deepEqual(driver.summaries, ['mains: degrade']);
    driver.feed({ mains: 0, battery: 9 }, 10);
    assert.deepEqual(driver.summaries, ['battery: halt', 'mains: degrade']);
    driver.feed({ mains: null, battery: 9 }, 600);
    assert.equal(driver.summaries.length, 2);
    driver.feed({ mains: 1, battery: 9 }, 61);
    assert.deepEqual(driver.summaries, []);
  });

  it('is halted even if mains and battery are read in different polls', () => {
    const driver = new PolicyDriver();
    for (let round = 0; round < 4; round += 1) {
      driver.feed(MAINS_LOST);
      driver.feed({ battery: 5 });
    }
    assert.equal(driver.summaries[0], 'battery: halt');
    const stale = new PolicyDriver();
    stale.feed(MAINS_LOST);
    stale.feed({ battery: 50 }, 30);
    stale.feed({ battery: 5 }, 60);
    assert.deepEqual(stale.summaries, [], 'the reading of the mains has expired');
  });

  it('reports the current state when a finding outlasts its cause', () => {
    const driver = new PolicyDriver();
    const reasons = (values: Values, seconds = 1): string =>
      driver
        .feed(values, seconds)
        .map(({ reason }) => reason)
        .join('; ');
    reasons({ mains: 0, battery: 9 }, 10);
    assert.match(reasons({ mains: 0, battery: 4 }), /has 4 left/);
    assert.match(reasons({ mains: null, battery: null }, 30), /the sensor no longer responds\)$/);
    assert.doesNotMatch(reasons({ mains: 1, battery: null }), /is lost/);
  });

  it('gets a finding even if its sensor is read infrequently', () => {
    const policy = createPolicy();
    const readings = new Map<SignalName, Reading>([
      ['throttling', { state: 'known', value: 1, text: 'throttled' }],
    ]);
    const noReadings = new Map<SignalName, Reading>();
    assert.deepEqual(policy.evaluate(0, readings), []);
    for (let second = 1; second < 10; second += 1) policy.evaluate(second * 1000, noReadings);
    assert.deepEqual(policy.evaluate(10_000, readings), []);
    assert.equal(policy.evaluate(20_000, readings).length, 1);
    assert.equal(policy.evaluate(21_000, noReadings).length, 1);
  });
});

describe('the policy', () => {
  const faultyValues: Values = { heat: 106, voltage: 1, mains: 0, battery: 3, memory: 50 };

  it('only observes, and never acts, on a laptop, a PC, or a board shared by servers', () => {
    for (const policy of [
      createPolicy({ isTrial: true }),
      createPolicy({}, parseBoardModel('Pine64 Pinebook Pro', 'laptop\0')),
      createPolicy({}, parseBoardModel(null)),
    ]) {
      const driver = new PolicyDriver(policy);
      const findings = driver.feed(faultyValues, 600);
      assert.deepEqual(new Set(findings.map(({ action }) => action)), new Set(['observe']));
      assert.equal(findings.length, 5);
    }
  });

  it('applies the configured rules', () => {
    const maxActions = new Map([
      ['heat', 'degrade'],
      ['voltage', 'off'],
      ['battery', 'observe'],
    ] as const);
    const limits = new Map([['heat', 60]] as const);
    const driver = new PolicyDriver(createPolicy({ maxActions, limits }));
    driver.feed({ ...faultyValues, heat: 60 }, 600);
    assert.deepEqual(driver.summaries, [
      ...['heat: degrade', 'mains: degrade', 'memory: degrade', 'battery: observe'],
    ]);
  });

  it('predicts the first action if the readings stay the same', () => {
    const policy = createPolicy();
    const predictAction = (heat: number): string | undefined => {
      const readings = new Map([['heat', { state: 'known', value: heat, text: '' }]] as const);
      return policy.predictFindings(0, readings)[0]?.action;
    };
    assert.deepEqual([79, 80, 86, 105].map(predictAction), [
      undefined,
      'degrade',
      'degrade',
      'halt',
    ]);
    assert.deepEqual(policy.evaluate(0, new Map()), [], 'a prediction is not a finding');
  });
});

describe('board models', () => {
  it("are recognized by the kernel's model string", () => {
    const names = {
      'Raspberry Pi 3 Model B Rev 1.2': 'Raspberry Pi 3',
      'Raspberry Pi 3 Model B Plus Rev 1.3': 'Raspberry Pi 3+',
      'Raspberry Pi 3 Model A Plus Rev 1.0': 'Raspberry Pi 3+',
      'Raspberry Pi 4 Model B Rev 1.5': 'Raspberry Pi 4',
      'Raspberry Pi 400 Rev 1.0': 'Raspberry Pi 4',
      'Raspberry Pi 5 Model B Rev 1.0': 'Raspberry Pi 5',
      'Raspberry Pi 500 Rev 1.0': 'Raspberry Pi 5',
      'Raspberry Pi Zero 2 W Rev 1.0': 'Raspberry Pi Zero 2 W',
      'Raspberry Pi Compute Module 3 Rev 1.0': 'Compute Module 3',
      'Raspberry Pi Compute Module 3 Plus Rev 1.0': 'Compute Module 3+',
      'Raspberry Pi Compute Module 4 Rev 1.1': 'Compute Module 4',
      'Raspberry Pi Compute Module 4S Rev 1.0': 'Compute Module 4',
      'Raspberry Pi Compute Module 5 Lite Rev 1.0': 'Compute Module 5',
    };
    for (const [text, name] of Object.entries(names)) {
      const model = parseBoardModel(`${text}\0`);
      assert.deepEqual([model.name, model.isKnown], [name, true]);
    }
  });

  it('are otherwise unknown, and their names are only displayed', () => {
    for (const [text, name] of [
      ['Raspberry Pi Model B Rev 2', 'Raspberry Pi Model B Rev 2'],
      ['Raspberry Pi 40 Model B', 'Raspberry Pi 40 Model B'],
      ['A\u001b[2Jboard\0', 'A[2Jboard'],
      [null, 'unknown board'],
    ] as const) {
      const model = parseBoardModel(text);
      assert.deepEqual([model.name, model.isKnown], [name, false]);
    }
  });
});
