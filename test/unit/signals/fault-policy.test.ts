/**
 * The fault policy over time: every rule with its hysteresis, and the most severe action of each
 * signal.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { boardModelOf } from '../../../firmware-host/signals/board-model.ts';
import { FaultPolicy } from '../../../firmware-host/signals/fault-policy.ts';
import { type FaultRules, USUAL_RULES } from '../../../firmware-host/signals/fault-rules.ts';
import { type FaultRow, gravestOf } from '../../../firmware-host/signals/fault-table.ts';
import {
  type Finding,
  type Reading,
  SIGNALS,
  type SignalName,
} from '../../../firmware-host/signals/signal.ts';

const PI_4 = boardModelOf('Raspberry Pi 4 Model B Rev 1.4\0');
const SAMPLE_MS = 1000;
const UNKNOWN: Reading = { state: 'unknown', why: 'no answer' };
const MAINS_LOST = { mains: 0 };

type Values = Partial<Record<SignalName, number | null>>;

function policyOf(rules: Partial<FaultRules> = {}, model = PI_4): FaultPolicy {
  return new FaultPolicy({ model, rules: { ...USUAL_RULES, ...rules }, criticalCelsius: 110 });
}

/** Feeds values to a policy once per second. */
class Judged {
  nowMs = 0;
  findings: readonly Finding[] = [];
  private readonly policy: FaultPolicy;

  constructor(policy = policyOf()) {
    this.policy = policy;
  }

  /** Null represents a sensor that does not respond. */
  see(values: Values, seconds = 1): readonly Finding[] {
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
      this.findings = this.policy.judge(this.nowMs, readings);
    }
    return this.findings;
  }

  /** Returns the seconds of `values`, counted from the first reading, until `isSo` holds. */
  secondsUntil(values: Values, isSo: (findings: readonly Finding[]) => boolean): number {
    const fromMs = this.nowMs + SAMPLE_MS;
    while (!isSo(this.see(values))) {
      assert.ok(this.nowMs - fromMs < 3_600_000, 'no result within an hour');
    }
    return (this.nowMs - fromMs) / 1000;
  }

  get words(): string[] {
    return this.findings.map(({ signal, action, asksFirst }) => {
      return `${signal}: ${action}${asksFirst ? ', asks first' : ''}`;
    });
  }
}

/** Returns a bad value for a rule, a good one, and one in the hysteresis band. */
function valuesOf(row: FaultRow): Record<'bad' | 'good' | 'between', Values> {
  const sign = row.bad === 'above' ? 1 : -1;
  const others = row.onlyWith === undefined ? {} : MAINS_LOST;
  const at = (value: number): Values => ({ ...others, [row.signal]: value });
  return {
    bad: at(row.limit),
    good: at(row.limit - sign * (row.slack + 0.001)),
    between: at(row.limit - sign * row.slack),
  };
}

describe('each policy rule', () => {
  const { rows } = policyOf();
  const isFound = (row: FaultRow) => (findings: readonly Finding[]) =>
    findings.some(({ signal, action, asksFirst }) => {
      return signal === row.signal && action === row.action && asksFirst === row.asksFirst;
    });

  for (const row of rows) {
    const name = `${row.signal}, ${row.action} from ${row.limit}`;
    const { bad, good, between } = valuesOf(row);

    it(`triggers within its duration plus one sample: ${name}`, () => {
      const seconds = new Judged().secondsUntil(bad, isFound(row));
      assert.ok(seconds >= row.badMs / 1000 && seconds <= row.badMs / 1000 + 1, `${seconds} s`);
    });

    it(`does not trigger on one bad reading, however old: ${name}`, () => {
      const judged = new Judged();
      judged.see(good);
      judged.see(bad);
      judged.nowMs += 3_600_000;
      assert.ok(!isFound(row)(judged.see(good, 3)));
    });

    it(`neither triggers nor clears while the signal is unknown: ${name}`, () => {
      const judged = new Judged();
      const blind = { ...good, [row.signal]: null };
      judged.see(bad);
      assert.ok(!isFound(row)(judged.see(blind, 600)));
      judged.secondsUntil(bad, isFound(row));
      judged.see(blind, 600);
      assert.ok(isFound(row)(judged.findings));
      for (let time = 0; time < 100; time += 1) {
        judged.see(good);
        judged.see(blind, 10);
      }
      assert.ok(isFound(row)(judged.findings), 'isolated good readings do not clear it');
    });

    it(`ignores readings older than its window: ${name}`, () => {
      const judged = new Judged();
      for (let time = 0; time < 20; time += 1) {
        judged.see(bad);
        judged.see(good, row.withinMs / 1000);
        assert.ok(!isFound(row)(judged.findings));
      }
    });

    it(`does not clear on one good reading or on short good periods: ${name}`, () => {
      const judged = new Judged();
      judged.secondsUntil(bad, isFound(row));
      judged.see(good);
      judged.nowMs += 3_600_000;
      assert.ok(isFound(row)(judged.see(good)));
      judged.see(bad);
      for (let time = 0; time < 10; time += 1) {
        judged.see(good, row.goodMs / 1000);
        judged.see(row.slack > 0 ? between : bad);
        assert.ok(isFound(row)(judged.findings));
      }
    });

    it(`clears after the signal has been good for long enough: ${name}`, () => {
      const judged = new Judged();
      judged.secondsUntil(bad, isFound(row));
      if (row.slack > 0) {
        judged.see(between, row.goodMs / 1000 + 5);
        assert.ok(isFound(row)(judged.findings), 'the hysteresis band does not count as good');
      }
      judged.see(good, row.goodMs / 1000);
      assert.ok(isFound(row)(judged.findings));
      judged.see(bad);
      const isOver = (findings: readonly Finding[]): boolean => !isFound(row)(findings);
      const seconds = judged.secondsUntil(good, isOver);
      assert.ok(seconds >= row.goodMs / 1000 && seconds <= row.goodMs / 1000 + 1, `${seconds} s`);
    });
  }

  it('is limited to the most severe action of its signal', () => {
    const most = Object.fromEntries(SIGNALS.map((signal) => [signal, gravestOf(signal)]));
    assert.deepEqual(most, {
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
    const atOnce = halts.filter(({ asksFirst }) => !asksFirst);
    assert.deepEqual(
      atOnce.map(({ signal, limit }) => `${signal} ${limit}`),
      [...['heat 105', 'battery 10']],
    );
    const holding = new Set(rows.filter((it) => it.holdsSnapshots).map(({ signal }) => signal));
    assert.deepEqual([...holding], ['heat', 'voltage', 'inputVoltage']);
  });
});

describe('a board', () => {
  it('that gets hotter and hotter', () => {
    const judged = new Judged();
    judged.see({ heat: 79.9 }, 600);
    assert.deepEqual(judged.words, []);
    judged.see({ heat: 82 }, 600);
    assert.deepEqual(judged.words, ['heat: degrade']);
    assert.equal(judged.findings[0]?.reason, 'the processor was at 82, over its limit of 80 °C');
    judged.see({ heat: 86 }, 61);
    assert.deepEqual(judged.words, ['heat: halt, asks first']);
    assert.equal(judged.findings[0]?.sinceMs, 601_000, 'since it became too hot');
    judged.see({ heat: 106 }, 3);
    assert.deepEqual(judged.words, ['heat: halt']);
    judged.see({ heat: 74 }, 61);
    assert.deepEqual(judged.words, []);
  });

  it('whose voltage drops repeatedly', () => {
    const judged = new Judged();
    const alarm = (): void => {
      judged.see({ voltage: 1 }, 2);
      judged.see({ voltage: 0 }, 60);
    };
    alarm();
    assert.deepEqual(judged.words, [], 'a single alarm may be a bumped plug');
    for (let time = 0; time < 3; time += 1) {
      alarm();
      assert.deepEqual(judged.words, ['voltage: degrade']);
    }
    alarm();
    assert.deepEqual(judged.words, ['voltage: halt, asks first']);
    judged.see({ voltage: 0 }, 300);
    assert.deepEqual(judged.words, []);
  });

  it('that runs on a UPS until it is nearly empty', () => {
    const judged = new Judged();
    judged.see({ mains: 1, battery: 4 }, 600);
    assert.deepEqual(judged.words, [], 'it is charging');
    judged.see({ mains: 0, battery: 50 }, 10);
    assert.deepEqual(judged.words, ['mains: degrade']);
    judged.see({ mains: 0, battery: 9 }, 10);
    assert.deepEqual(judged.words, ['battery: halt', 'mains: degrade']);
    judged.see({ mains: null, battery: 9 }, 600);
    assert.equal(judged.words.length, 2);
    judged.see({ mains: 1, battery: 9 }, 61);
    assert.deepEqual(judged.words, []);
  });

  it('whose mains and battery are never read in the same poll', () => {
    const judged = new Judged();
    for (let time = 0; time < 4; time += 1) {
      judged.see(MAINS_LOST);
      judged.see({ battery: 5 });
    }
    assert.equal(judged.words[0], 'battery: halt');
    const stale = new Judged();
    stale.see(MAINS_LOST);
    stale.see({ battery: 50 }, 30);
    stale.see({ battery: 5 }, 60);
    assert.deepEqual(stale.words, [], 'the reading of the mains has expired');
  });

  it('whose findings outlast their cause', () => {
    const judged = new Judged();
    const reasons = (values: Values, seconds = 1): string =>
      judged
        .see(values, seconds)
        .map(({ reason }) => reason)
        .join('; ');
    reasons({ mains: 0, battery: 9 }, 10);
    assert.match(reasons({ mains: 0, battery: 4 }), /has 4 left/);
    assert.match(reasons({ mains: null, battery: null }, 30), /the sensor no longer responds\)$/);
    assert.doesNotMatch(reasons({ mains: 1, battery: null }), /is lost/);
  });

  it('whose sensor is read infrequently', () => {
    const policy = policyOf();
    const readings = new Map<SignalName, Reading>([
      ['throttling', { state: 'known', value: 1, text: 'throttled' }],
    ]);
    const nothing = new Map<SignalName, Reading>();
    assert.deepEqual(policy.judge(0, readings), []);
    for (let second = 1; second < 10; second += 1) policy.judge(second * 1000, nothing);
    assert.deepEqual(policy.judge(10_000, readings), []);
    assert.equal(policy.judge(20_000, readings).length, 1);
    assert.equal(policy.judge(21_000, nothing).length, 1);
  });
});

describe('the policy', () => {
  const hot: Values = { heat: 106, voltage: 1, mains: 0, battery: 3, memory: 50 };

  it('only observes on an unknown board, or on one that several servers share', () => {
    for (const policy of [
      policyOf({ isTrial: true }),
      policyOf({}, boardModelOf('Orange Pi 5')),
      policyOf({}, boardModelOf(null)),
    ]) {
      const judged = new Judged(policy);
      const findings = judged.see(hot, 600);
      assert.deepEqual(new Set(findings.map(({ action }) => action)), new Set(['observe']));
      assert.equal(findings.length, 5);
      assert.equal(findings.filter(({ holdsSnapshots }) => holdsSnapshots).length, 2);
    }
  });

  it('applies the configured rules', () => {
    const most = new Map([
      ['heat', 'degrade'],
      ['voltage', 'off'],
      ['battery', 'observe'],
    ] as const);
    const limits = new Map([['heat', 60]] as const);
    const judged = new Judged(policyOf({ most, limits }));
    judged.see({ ...hot, heat: 60 }, 600);
    assert.deepEqual(judged.words, [
      ...['heat: degrade', 'mains: degrade', 'memory: degrade', 'battery: observe'],
    ]);
  });

  it('predicts the first action if the readings stay the same', () => {
    const policy = policyOf();
    const first = (heat: number): string | undefined => {
      const readings = new Map([['heat', { state: 'known', value: heat, text: '' }]] as const);
      return policy.wouldFind(0, readings)[0]?.action;
    };
    assert.deepEqual([79, 80, 86, 105].map(first), [undefined, 'degrade', 'degrade', 'halt']);
    assert.deepEqual(policy.judge(0, new Map()), [], 'a prediction is not a finding');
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
      const model = boardModelOf(`${text}\0`);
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
      const model = boardModelOf(text);
      assert.deepEqual([model.name, model.isKnown], [name, false]);
    }
  });
});
