/** Contract tests for every Relay. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Relay } from '../../firmware-host/relays/relay.ts';
import { until } from '../helpers/system/processes.ts';

const WAIT_MS = 20_000;

export interface RelayUnderTest {
  readonly relay: Relay;
  /** Whether the board has power; true initially. */
  hasPower(): boolean;
  /** Whether the board had power after each change. */
  changes(): readonly boolean[];
  /** Makes the device unreachable until `reconnect`. */
  disconnect(): Promise<void>;
  reconnect(): Promise<void>;
  stop(): Promise<void>;
}

export function relayContract(name: string, make: () => Promise<RelayUnderTest>): void {
  const check = (title: string, body: (subject: RelayUnderTest) => Promise<void>): void => {
    test(`${name}: ${title}`, async () => {
      const subject = await make();
      try {
        await body(subject);
      } finally {
        await subject.relay.close();
        await subject.stop();
      }
    });
  };
  /** The device may switch shortly after the call returns. */
  const awaitPower = (subject: RelayUnderTest, hasPower: boolean): Promise<boolean> =>
    until(`power ${hasPower}`, WAIT_MS, () => subject.hasPower() === hasPower);

  check('switches a board off and on', async (subject) => {
    const reported = [await subject.relay.isOn()];
    await subject.relay.off(60_000);
    await awaitPower(subject, false);
    reported.push(await subject.relay.isOn());
    await subject.relay.on();
    await awaitPower(subject, true);
    reported.push(await subject.relay.isOn());
    assert.ok(
      [`${[true, false, true]}`, `${[null, null, null]}`].includes(`${reported}`),
      `${reported}`,
    );
  });

  check('commands are idempotent', async (subject) => {
    await subject.relay.on();
    await subject.relay.on();
    await subject.relay.off(60_000);
    await subject.relay.off(60_000);
    await awaitPower(subject, false);
    assert.deepEqual(subject.changes(), [false]);
  });

  check('restores power by itself if it has a timer', async (subject) => {
    await subject.relay.off(1000);
    await awaitPower(subject, false);
    if (subject.relay.hasTimer) await awaitPower(subject, true);
    else await subject.relay.on();
  });

  check('runs concurrent commands in order', async (subject) => {
    const { relay } = subject;
    await Promise.all([relay.off(60_000), relay.on(), relay.off(60_000), relay.on()]);
    await until('four changes', WAIT_MS, () => subject.changes().length >= 4);
    assert.deepEqual(subject.changes(), [false, true, false, true]);
  });

  check('reports an unreachable device, and does not resend the command', async (subject) => {
    await subject.disconnect();
    await assert.rejects(subject.relay.off(60_000), {
      name: 'RelayError',
      message: /\S{8,}.*; \w+/,
    });
    await subject.reconnect();
    await subject.relay.on();
    await subject.relay.off(60_000);
    await awaitPower(subject, false);
    assert.deepEqual(subject.changes(), [false]);
  });

  check('rejects a zero or invalid duration', async (subject) => {
    await assert.rejects(subject.relay.off(0), { name: 'RelayError' });
    await assert.rejects(subject.relay.off(Number.NaN), { name: 'RelayError' });
    assert.deepEqual(subject.changes(), []);
  });
}
