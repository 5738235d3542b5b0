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
  /** Makes the device unreachable until `comeBack`. */
  leave(): Promise<void>;
  comeBack(): Promise<void>;
  stop(): Promise<void>;
}

export function relayContract(name: string, make: () => Promise<RelayUnderTest>): void {
  const check = (what: string, body: (on: RelayUnderTest) => Promise<void>): void => {
    test(`${name}: ${what}`, async () => {
      const under = await make();
      try {
        await body(under);
      } finally {
        await under.relay.close();
        await under.stop();
      }
    });
  };
  /** The device may switch shortly after the call returns. */
  const powerIs = (on: RelayUnderTest, hasPower: boolean): Promise<boolean> =>
    until(`power ${hasPower}`, WAIT_MS, () => on.hasPower() === hasPower);

  check('switches a board off and on', async (on) => {
    const reported = [await on.relay.isOn()];
    await on.relay.off(60_000);
    await powerIs(on, false);
    reported.push(await on.relay.isOn());
    await on.relay.on();
    await powerIs(on, true);
    reported.push(await on.relay.isOn());
    assert.ok(
      [`${[true, false, true]}`, `${[null, null, null]}`].includes(`${reported}`),
      `${reported}`,
    );
  });

  check('commands are idempotent', async (on) => {
    await on.relay.on();
    await on.relay.on();
    await on.relay.off(60_000);
    await on.relay.off(60_000);
    await powerIs(on, false);
    assert.deepEqual(on.changes(), [false]);
  });

  check('restores power by itself if it has a timer', async (on) => {
    await on.relay.off(1000);
    await powerIs(on, false);
    if (on.relay.hasTimer) await powerIs(on, true);
    else await on.relay.on();
  });

  check('runs concurrent commands in order', async (on) => {
    const { relay } = on;
    await Promise.all([relay.off(60_000), relay.on(), relay.off(60_000), relay.on()]);
    await until('four changes', WAIT_MS, () => on.changes().length >= 4);
    assert.deepEqual(on.changes(), [false, true, false, true]);
  });

  check('reports an unreachable device, and does not resend the command', async (on) => {
    await on.leave();
    await assert.rejects(on.relay.off(60_000), { name: 'RelayError', message: /\S{8,}.*; \w+/ });
    await on.comeBack();
    await on.relay.on();
    await on.relay.off(60_000);
    await powerIs(on, false);
    assert.deepEqual(on.changes(), [false]);
  });

  check('rejects a zero or invalid duration', async (on) => {
    await assert.rejects(on.relay.off(0), { name: 'RelayError' });
    await assert.rejects(on.relay.off(Number.NaN), { name: 'RelayError' });
    assert.deepEqual(on.changes(), []);
  });
}
