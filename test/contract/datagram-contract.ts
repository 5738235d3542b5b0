/** Contract tests for the datagrams of every Network, real or simulated. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorCode } from '../../node/core/system-error.ts';
import type { DatagramPort } from '../../node/net/network.ts';
import type { NetworkUnderTest } from './network-contract.ts';

/** `ports` are free ports on the `server` and the `client` machine. */
export interface DatagramsUnderTest extends NetworkUnderTest {
  readonly ports: readonly [number, number];
}

export function datagramContract(name: string, make: () => Promise<DatagramsUnderTest>): void {
  test(`${name}: a datagram arrives whole or not at all, with its source address`, async () => {
    const on = await make();
    const { here, there } = addressesOf(on);
    const received: { readonly text: string; readonly from: string }[] = [];
    const onDatagram = (bytes: Uint8Array, from: string): void => {
      received.push({ text: Buffer.from(bytes).toString(), from });
    };
    const receiver = await on.server.bindDatagrams(there, [here], onDatagram);
    const sender = await on.client.bindDatagrams(here, [there], () => undefined);
    const texts = ['one', 'a longer one', ''];
    let serial = 0;
    const hasAll = (): boolean => texts.every((text) => received.some((one) => one.text === text));
    // Delivery is not guaranteed, so resend until each has arrived.
    await on.until('the datagrams', () => {
      send(sender, texts[serial % texts.length] ?? '', there);
      serial += 1;
      return hasAll();
    });
    for (const { text, from } of received) {
      assert.ok(texts.includes(text), text);
      assert.equal(from, `${here.host}:${here.port}`);
    }
    sender.close();
    receiver.close();
  });

  test(`${name}: a datagram contains the bytes as they were when it was sent`, async () => {
    const on = await make();
    const { here, there } = addressesOf(on);
    const received: number[] = [];
    const onDatagram = (bytes: Uint8Array): void => void received.push(bytes[0] ?? -1);
    const receiver = await on.server.bindDatagrams(there, [here], onDatagram);
    const sender = await on.client.bindDatagrams(here, [there], () => undefined);
    await on.until('a datagram', () => {
      sender.send(Uint8Array.of(7), there);
      return received.length > 0;
    });
    assert.deepEqual([...new Set(received)], [7]);
    sender.close();
    receiver.close();
  });

  test(`${name}: a port can be bound only once, until it is closed`, async () => {
    const on = await make();
    const { here, there } = addressesOf(on);
    const received = { first: 0, second: 0 };
    const first = await on.server.bindDatagrams(there, [here], () => {
      received.first += 1;
    });
    const again = on.server.bindDatagrams(there, [here], () => undefined);
    await assert.rejects(again, (error) => errorCode(error) === 'EADDRINUSE');
    const sender = await on.client.bindDatagrams(here, [there], () => undefined);
    first.close();
    // The port may close in a later event-loop iteration.
    await on.settle();
    send(sender, 'to nobody', there);
    await on.settle();
    const second = await on.server.bindDatagrams(there, [here], () => {
      received.second += 1;
    });
    await on.until('a datagram', () => {
      send(sender, 'to the second', there);
      return received.second > 0;
    });
    assert.equal(received.first, 0);
    sender.close();
    send(sender, 'after the end', there);
    sender.close();
    second.close();
  });
}

function addressesOf({ ports: [server, client], host, clientHost }: DatagramsUnderTest) {
  return { there: { host, port: server }, here: { host: clientHost, port: client } };
}

function send(
  port: DatagramPort,
  text: string,
  to: { readonly host: string; readonly port: number },
): void {
  port.send(Buffer.from(text), to);
}
