import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { Watches } from '../../../node/lab/checkers/watches.ts';
import type { Change } from '../../../node/lab/checkers/znode-model.ts';
import type { SessionRecord } from '../../../node/lab/clients/history.ts';
import { Told, zxidOf } from '../../helpers/sim/told.ts';

const CREATED = 1;
const DELETED = 2;
const CHANGED = 3;
const CHILDREN = 4;

const CHANGES: readonly Change[] = [
  { type: 'created', path: '/a', zxid: zxidOf(2) },
  { type: 'changed', path: '/a', zxid: zxidOf(3) },
  { type: 'changed', path: '/a', zxid: zxidOf(4) },
  { type: 'deleted', path: '/a', zxid: zxidOf(5) },
];

class Bench {
  readonly told = new Told();
  readonly session: SessionRecord = this.told.session('c1', 1);

  /** A read with a watch, answered as of that transaction. */
  watch(type: 'exists' | 'getData' | 'getChildren2', path: string, counter: number, err = 0): void {
    const operation = this.told.ask(this.session, { type: OpCode[type], path, watch: true });
    this.told.answer(operation, zxidOf(counter), err === 0 ? {} : err);
  }

  /** An answer as of that transaction, without a watch. */
  answer(counter: number): void {
    const operation = this.told.ask(this.session, { type: OpCode.sync, path: '/' });
    this.told.answer(operation, zxidOf(counter), {});
  }

  event(type: number, path: string, counter: number): void {
    this.told.event(this.session, type, path, zxidOf(counter));
  }

  check(): void {
    new Watches(this.told.scene, { changes: CHANGES, restored: new Map() }).finished();
  }
}

test('each watch fires once, for the first change behind the answer that set it', () => {
  const bench = new Bench();
  bench.watch('exists', '/a', 1, -101);
  bench.watch('getChildren2', '/', 1);
  bench.event(CHILDREN, '/', 2);
  bench.event(CREATED, '/a', 2);
  bench.watch('getData', '/a', 3);
  bench.event(CHANGED, '/a', 4);
  bench.watch('getData', '/a', 4);
  bench.watch('getChildren2', '/a', 4);
  bench.event(DELETED, '/a', 5);
  bench.answer(5);
  bench.check();
});

test('a connection that ends may take the last events with it', () => {
  const bench = new Bench();
  bench.watch('getData', '/a', 2);
  bench.check();
});

test('an event that is due and missing is seen in the next answer', () => {
  const bench = new Bench();
  bench.watch('getData', '/a', 2);
  bench.answer(3);
  assert.throws(
    () => bench.check(),
    /event "changed" on \/a at 0x100000003 was not delivered before a response/,
  );
});

test('an event behind the answer that shows its change is seen', () => {
  const bench = new Bench();
  bench.watch('getData', '/a', 2);
  bench.answer(4);
  bench.event(CHANGED, '/a', 3);
  assert.throws(() => bench.check(), /was not delivered before a response at 0x100000004/);
});

test('an event for nobody, twice, or of another change is seen', () => {
  const uninvited = new Bench();
  uninvited.answer(2);
  uninvited.event(CHANGED, '/a', 3);
  assert.throws(() => uninvited.check(), /was not expected/);

  const twice = new Bench();
  twice.watch('getData', '/a', 2);
  twice.event(CHANGED, '/a', 3);
  twice.event(CHANGED, '/a', 4);
  assert.throws(() => twice.check(), /at 0x100000004 was not expected/);

  const later = new Bench();
  later.watch('getData', '/a', 2);
  later.event(CHANGED, '/a', 4);
  assert.throws(() => later.check(), /was not expected/);
});

test('an event that overtakes another is seen', () => {
  const bench = new Bench();
  bench.watch('getChildren2', '/', 2);
  bench.watch('getData', '/a', 2);
  bench.event(CHILDREN, '/', 5);
  bench.event(CHANGED, '/a', 3);
  assert.throws(() => bench.check(), /event "changed" on \/a at 0x100000003 was skipped/);
});

test('a read that failed has set no watch, except one that asked whether', () => {
  const bench = new Bench();
  bench.watch('getData', '/a', 1, -101);
  bench.event(CREATED, '/a', 2);
  assert.throws(() => bench.check(), /was not expected/);
});
