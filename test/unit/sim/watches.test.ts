import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { checkWatches } from '../../../node/lab/checkers/watches.ts';
import type { Change } from '../../../node/lab/checkers/znode-model.ts';
import type { SessionRecord } from '../../../node/lab/clients/history.ts';
import { HistoryBuilder, zxidOf } from '../../helpers/sim/history-builder.ts';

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
  readonly builder = new HistoryBuilder();
  readonly session: SessionRecord = this.builder.session('c1', 1);

  /** A read with a watch, answered at transaction `counter`. */
  watch(type: 'exists' | 'getData' | 'getChildren2', path: string, counter: number, err = 0): void {
    const operation = this.builder.ask(this.session, { type: OpCode[type], path, watch: true });
    this.builder.answer(operation, zxidOf(counter), err === 0 ? {} : err);
  }

  /** A response at transaction `counter`, without a watch. */
  answer(counter: number): void {
    const operation = this.builder.ask(this.session, { type: OpCode.sync, path: '/' });
    this.builder.answer(operation, zxidOf(counter), {});
  }

  event(type: number, path: string, counter: number): void {
    this.builder.event(this.session, type, path, zxidOf(counter));
  }

  check(): void {
    checkWatches(this.builder.history, { changes: CHANGES, restored: new Map() });
  }
}

test('each watch fires once, for the first change after the response that set it', () => {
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

test('a closing connection may lose its last events', () => {
  const bench = new Bench();
  bench.watch('getData', '/a', 2);
  bench.check();
});

test('detects a missing event at the next response', () => {
  const bench = new Bench();
  bench.watch('getData', '/a', 2);
  bench.answer(3);
  assert.throws(
    () => bench.check(),
    /event "changed" on \/a at 0x100000003 was not delivered before a response/,
  );
});

test('detects an event that arrives after a response that shows its change', () => {
  const bench = new Bench();
  bench.watch('getData', '/a', 2);
  bench.answer(4);
  bench.event(CHANGED, '/a', 3);
  assert.throws(() => bench.check(), /was not delivered before a response at 0x100000004/);
});

test('detects an unrequested, duplicate or wrong event', () => {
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

test('detects events out of order', () => {
  const bench = new Bench();
  bench.watch('getChildren2', '/', 2);
  bench.watch('getData', '/a', 2);
  bench.event(CHILDREN, '/', 5);
  bench.event(CHANGED, '/a', 3);
  assert.throws(() => bench.check(), /event "changed" on \/a at 0x100000003 was skipped/);
});

test('a failed read sets no watch, except for exists', () => {
  const bench = new Bench();
  bench.watch('getData', '/a', 1, -101);
  bench.event(CREATED, '/a', 2);
  assert.throws(() => bench.check(), /was not expected/);
});
