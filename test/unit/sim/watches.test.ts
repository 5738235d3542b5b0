import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { checkWatches } from '../../../node/tools/lab/checkers/watches.ts';
import type { TreeChange } from '../../../node/tools/lab/checkers/znode-model.ts';
import type { SessionRecord } from '../../../node/tools/lab/clients/history.ts';
import { HistoryBuilder, zxidOf } from '../../helpers/sim/history-builder.ts';

const CREATED = 1;
const DELETED = 2;
const CHANGED = 3;
const CHILDREN = 4;

const CHANGES: readonly TreeChange[] = [
  { type: 'created', path: '/a', zxid: zxidOf(2) },
  { type: 'changed', path: '/a', zxid: zxidOf(3) },
  { type: 'changed', path: '/a', zxid: zxidOf(4) },
  { type: 'deleted', path: '/a', zxid: zxidOf(5) },
];

class Fixture {
  readonly builder = new HistoryBuilder();
  readonly session: SessionRecord = this.builder.session('c1', 1);

  /** A read with a watch, answered at transaction `counter`. */
  watch(type: 'exists' | 'getData' | 'getChildren2', path: string, counter: number, err = 0): void {
    const operation = this.builder.addRequest(this.session, {
      type: OpCode[type],
      path,
      watch: true,
    });
    this.builder.addResponse(operation, zxidOf(counter), err === 0 ? {} : err);
  }

  /** A response at transaction `counter`, without a watch. */
  answer(counter: number): void {
    const operation = this.builder.addRequest(this.session, { type: OpCode.sync, path: '/' });
    this.builder.addResponse(operation, zxidOf(counter), {});
  }

  event(type: number, path: string, counter: number): void {
    this.builder.addEvent(this.session, type, path, zxidOf(counter));
  }

  check(): void {
    checkWatches(this.builder.history, { changes: CHANGES, restored: new Map() });
  }
}

test('each watch fires once, for the first change after the response that set it', () => {
  const fixture = new Fixture();
  fixture.watch('exists', '/a', 1, -101);
  fixture.watch('getChildren2', '/', 1);
  fixture.event(CHILDREN, '/', 2);
  fixture.event(CREATED, '/a', 2);
  fixture.watch('getData', '/a', 3);
  fixture.event(CHANGED, '/a', 4);
  fixture.watch('getData', '/a', 4);
  fixture.watch('getChildren2', '/a', 4);
  fixture.event(DELETED, '/a', 5);
  fixture.answer(5);
  fixture.check();
});

test('a closing connection may lose its last events', () => {
  const fixture = new Fixture();
  fixture.watch('getData', '/a', 2);
  fixture.check();
});

test('detects a missing event at the next response', () => {
  const fixture = new Fixture();
  fixture.watch('getData', '/a', 2);
  fixture.answer(3);
  assert.throws(
    () => fixture.check(),
    /event "changed" on \/a at 0x100000003 was not delivered before a response/,
  );
});

test('detects an event that arrives after a response that shows its change', () => {
  const fixture = new Fixture();
  fixture.watch('getData', '/a', 2);
  fixture.answer(4);
  fixture.event(CHANGED, '/a', 3);
  assert.throws(() => fixture.check(), /was not delivered before a response at 0x100000004/);
});

test('detects an unrequested, duplicate or wrong event', () => {
  const unrequested = new Fixture();
  unrequested.answer(2);
  unrequested.event(CHANGED, '/a', 3);
  assert.throws(() => unrequested.check(), /was not expected/);

  const duplicate = new Fixture();
  duplicate.watch('getData', '/a', 2);
  duplicate.event(CHANGED, '/a', 3);
  duplicate.event(CHANGED, '/a', 4);
  assert.throws(() => duplicate.check(), /at 0x100000004 was not expected/);

  const wrongZxid = new Fixture();
  wrongZxid.watch('getData', '/a', 2);
  wrongZxid.event(CHANGED, '/a', 4);
  assert.throws(() => wrongZxid.check(), /was not expected/);
});

test('detects events out of order', () => {
  const fixture = new Fixture();
  fixture.watch('getChildren2', '/', 2);
  fixture.watch('getData', '/a', 2);
  fixture.event(CHILDREN, '/', 5);
  fixture.event(CHANGED, '/a', 3);
  assert.throws(() => fixture.check(), /event "changed" on \/a at 0x100000003 was skipped/);
});

test('a failed read sets no watch, except for exists', () => {
  const fixture = new Fixture();
  fixture.watch('getData', '/a', 1, -101);
  fixture.event(CREATED, '/a', 2);
  assert.throws(() => fixture.check(), /was not expected/);
});
