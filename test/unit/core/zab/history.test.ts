/**
 * A peer's history is contiguous, is truncated only above `committed`, and has a bounded window.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { InvariantError } from '../../../../node/core/invariant.ts';
import { Prng } from '../../../../node/core/prng.ts';
import {
  History,
  type HistoryEntry,
  isNext,
  type WindowLimits,
} from '../../../../node/core/zab/history.ts';
import type { Zxid } from '../../../../node/core/zxid.ts';
import { buildHistoryState, type DriverOptions } from '../../../helpers/zab/zab-driver.ts';
import { entriesText, entry, parseZxid, zxidText } from '../../../helpers/zab/zab-text.ts';

function createHistory(options: DriverOptions, limits?: WindowLimits): History {
  return new History(buildHistoryState(options), limits);
}

function z(text: string): Zxid {
  return parseZxid(text);
}

function violatesInvariant(name: string): (error: unknown) => boolean {
  return (error) => error instanceof InvariantError && error.invariant === name;
}

describe('history', () => {
  it('evicts transactions by size as well as by count', () => {
    const limits = { entriesMax: 100, bytesMax: 1000 };
    const history = createHistory({}, limits);
    for (let counter = 1; counter <= 200; counter += 1) {
      const zxid = z(`1.${counter}`);
      history.append({ zxid, txn: new Uint8Array(400) });
      history.commitTo(zxid);
      assert.ok(history.heldBytes <= 2 * limits.bytesMax + 400, `${history.heldBytes} bytes`);
    }
    assert.equal(history.last, z('1.200'));
    assert.equal(history.entriesAfter(z('1.199')).length, 1);
  });

  it('accepts the next counter of an epoch or the first of a later one', () => {
    const cases: ReadonlyArray<readonly [string, string, boolean]> = [
      ['0.0', '1.1', true],
      ['1.1', '1.2', true],
      ['1.1', '1.3', false],
      ['1.1', '1.1', false],
      ['1.2', '1.1', false],
      ['1.7', '2.1', true],
      ['1.7', '5.1', true],
      ['1.7', '2.2', false],
      ['1.7', '2.0', false],
      ['2.1', '1.2', false],
      // A snapshot taken at the start of an epoch.
      ['2.0', '2.1', true],
    ];
    for (const [last, next, expected] of cases) {
      assert.equal(isNext(z(last), z(next)), expected, `${next} after ${last}`);
    }
    const history = createHistory({ log: '1.1-2' });
    assert.throws(() => history.append(entry('1.4')), violatesInvariant('history is contiguous'));
  });

  it('ends at its last transaction, or at its base snapshot', () => {
    assert.equal(zxidText(createHistory({}).last), '0.0');
    assert.equal(zxidText(createHistory({ base: '3.7' }).last), '3.7');
    assert.equal(zxidText(createHistory({ base: '3.7', log: '3.8 4.1-2' }).last), '4.2');
  });

  it('finds whether it contains a zxid, and the newest zxid at or below it', () => {
    const history = createHistory({ base: '1.2', log: '1.3-4 3.1' });
    const contained = ['1.2', '1.3', '1.4', '3.1'];
    for (const text of ['0.0', '1.1', '1.2', '1.3', '1.4', '1.5', '2.0', '3.0', '3.1', '3.2']) {
      assert.equal(history.contains(z(text)), contained.includes(text), text);
    }
    assert.equal(history.contains(-1), false);
    const floors = [z('1.1'), z('1.2'), z('1.9'), z('2.5'), z('9.9')].map((at) =>
      history.floor(at),
    );
    assert.deepEqual(
      floors.map((at) => (at === null ? null : zxidText(at))),
      [null, '1.2', '1.4', '1.4', '3.1'],
    );
  });

  it('returns the entries after a zxid in its window, and rejects an earlier zxid', () => {
    const history = createHistory({ base: '1.2', log: '1.3-4 3.1' });
    assert.equal(entriesText(history.entriesAfter(z('1.2'))), '1.3-4 3.1');
    assert.equal(entriesText(history.entriesAfter(z('2.0'))), '3.1');
    assert.equal(entriesText(history.entriesAfter(z('3.1'))), '');
    const name = 'requested entries are inside the window';
    assert.throws(() => history.entriesAfter(z('1.1')), violatesInvariant(name));
  });

  it('commits in order and returns each newly committed entry once', () => {
    const history = createHistory({ log: '1.1-4', committed: '1.1' });
    assert.equal(history.outstanding, 3);
    assert.equal(history.nextUncommitted?.zxid, z('1.2'));
    assert.equal(entriesText(history.commitTo(z('1.3'))), '1.2-3');
    assert.deepEqual(history.commitTo(z('1.3')), []);
    assert.deepEqual(history.commitTo(z('1.1')), []);
    assert.deepEqual(
      [history.committed, history.confirmed, history.outstanding],
      [z('1.3'), z('1.3'), 1],
    );
    assert.equal(entriesText(history.commitTo(z('9.9'))), '1.4');
    assert.equal(zxidText(history.committed), '1.4', 'the commit stops at the last entry');
    assert.equal(history.nextUncommitted, undefined);
  });

  it('truncates only uncommitted transactions', () => {
    for (const to of ['1.2', '1.3', '1.4', '2.1', '2.2', '5.0']) {
      const history = createHistory({ log: '1.1-4 2.1-2', committed: '1.2' });
      history.truncateTo(z(to));
      const kept = ['1.1', '1.2', '1.3', '1.4', '2.1', '2.2'].filter((it) => z(it) <= z(to));
      assert.equal(
        entriesText(history.entriesAfter(0)),
        entriesText(kept.map((it) => entry(it))),
        to,
      );
      history.append(entry('7.1'));
      assert.equal(zxidText(history.last), '7.1');
    }
    const history = createHistory({ log: '1.1-4', committed: '1.2' });
    assert.throws(
      () => history.truncateTo(z('1.1')),
      violatesInvariant('only uncommitted transactions are truncated'),
    );
  });

  it('drops epochs that started in the truncated part', () => {
    const history = createHistory({ log: '1.1-3 2.1', currentEpoch: 2 });
    history.joinEpoch(3, z('2.1'));
    history.joinEpoch(4, z('2.1'));
    assert.equal(history.baseOfEpoch(4), z('2.1'));
    history.truncateTo(z('1.3'));
    assert.deepEqual([history.baseOfEpoch(3), history.baseOfEpoch(4)], [undefined, undefined]);
    assert.equal(history.currentEpoch, 4, 'currentEpoch is kept');
    assert.throws(
      () => history.joinEpoch(4, z('1.3')),
      violatesInvariant('currentEpoch never decreases'),
    );
  });

  it('is replaced as a whole by a snapshot, which is committed but not confirmed', () => {
    const history = createHistory({ log: '1.1-3', committed: '1.2', currentEpoch: 1 });
    history.joinEpoch(2, z('1.3'));
    history.reset(z('2.5'));
    assert.deepEqual(
      [history.last, history.windowBase, history.committed, history.confirmed].map(zxidText),
      ['2.5', '2.5', '2.5', '1.2'],
    );
    assert.equal(history.baseOfEpoch(2), undefined);
    assert.equal(history.outstanding, 0);
    history.append(entry('2.6'));
    history.confirm();
    assert.deepEqual([history.confirmed, history.outstanding], [z('2.5'), 1]);
  });

  it('limits its window by count, but never drops uncommitted entries', () => {
    const history = createHistory({ log: '1.1-9' }, { entriesMax: 3, bytesMax: 1000 });
    assert.equal(zxidText(history.windowBase), '0.0');
    history.commitTo(z('1.4'));
    assert.equal(zxidText(history.windowBase), '1.4');
    assert.equal(entriesText(history.entriesAfter(z('1.4'))), '1.5-9');
    history.commitTo(z('1.9'));
    assert.equal(entriesText(history.entriesAfter(history.windowBase)), '1.7-9');
  });

  it('keeps its window through thousands of transactions', () => {
    const history = createHistory({}, { entriesMax: 100, bytesMax: 1e6 });
    for (let counter = 1; counter <= 5000; counter += 1) {
      history.append(entry(`1.${counter}`));
      if (counter > 3) history.commitTo(z(`1.${counter - 3}`));
    }
    assert.equal(zxidText(history.windowBase), '1.4900');
    assert.equal(entriesText(history.entriesAfter(history.windowBase)), '1.4901-5000');
    assert.equal(entriesText(history.commitTo(z('1.5000'))), '1.4998-5000');
  });

  it('limits its window by bytes', () => {
    const history = createHistory(
      { log: '1.1-9', committed: '1.9' },
      { entriesMax: 100, bytesMax: 7 },
    );
    assert.equal(entriesText(history.entriesAfter(history.windowBase)), '1.8-9');
  });
});

/** A reference model that uses a plain array. */
class Model {
  list: HistoryEntry[] = [];
  committed = 0;

  get last(): Zxid {
    return this.list.at(-1)?.zxid ?? 0;
  }
}

it('history matches a plain list of transactions for any window size', () => {
  const prng = new Prng(7);
  for (let round = 0; round < 200; round += 1) {
    const limits = { entriesMax: 1 + prng.below(6), bytesMax: 1000 };
    const history = createHistory({}, limits);
    const model = new Model();
    for (let i = 0; i < 60; i += 1) {
      const kind = prng.below(10);
      if (kind < 6) {
        const epoch = Math.max(1, Math.floor(model.last / 2 ** 32));
        const next = prng.oneIn(5) ? (epoch + 1) * 2 ** 32 + 1 : model.last + 1;
        const added = entry(model.list.length === 0 ? z('1.1') : next);
        history.append(added);
        model.list.push(added);
      } else if (kind < 9 && model.list.length > 0) {
        const to = prng.pick(model.list).zxid;
        const newlyCommitted = model.list.filter(
          (it) => it.zxid > model.committed && it.zxid <= to,
        );
        assert.deepEqual(history.commitTo(to), newlyCommitted);
        model.committed = Math.max(model.committed, to);
      } else {
        const candidates = model.list.filter((it) => it.zxid >= model.committed);
        const to = candidates.length > 0 ? prng.pick(candidates).zxid : model.committed;
        history.truncateTo(to);
        model.list = model.list.filter((it) => it.zxid <= to);
      }
      const window = model.list.filter((it) => it.zxid > history.windowBase);
      assert.deepEqual(history.entriesAfter(history.windowBase), window);
      assert.equal(history.last, model.last);
      assert.equal(history.committed, model.committed);
      const pending = model.list.filter((it) => it.zxid > model.committed);
      assert.equal(history.outstanding, pending.length);
      assert.equal(history.nextUncommitted?.zxid, pending[0]?.zxid);
      const committed = window.length - pending.length;
      assert.ok(committed <= limits.entriesMax, 'the window is bounded');
      for (const { zxid } of model.list) {
        assert.equal(history.contains(zxid), zxid >= history.windowBase, zxidText(zxid));
      }
    }
  }
});
