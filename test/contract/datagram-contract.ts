/** Contract tests for the datagrams of every Network, real or simulated. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorCode } from '../../node/core/system-error.ts';
import type { DatagramPort } from '../../node/server/net/network.ts';
import type { NetworkUnderTest } from './network-contract.ts';

/** `ports` are free ports on the `server` and the `client` machine. */
export interface DatagramsUnderTest extends NetworkUnderTest {
  readonly ports: readonly [number, number];
}

export function datagramContract(name: string, make: () => Promise<DatagramsUnderTest>): void {
  test(`${name}: a datagram arrives whole or not at all, with its source address`, async () => {
    const subject = await make();
    const { clientAddress, serverAddress } = addressesOf(subject);
    const received: { readonly text: string; readonly from: string }[] = [];
    const onDatagram = (bytes: Uint8Array, from: string): void => {
      received.push({ text: Buffer.from(bytes).toString(), from });
    };
    const receiver = await subject.server.bindDatagrams(serverAddress, [clientAddress], onDatagram);
    const sender = await subject.client.bindDatagrams(
      clientAddress,
      [serverAddress],
      () => undefined,
    );
    const texts = ['one', 'a longer one', ''];
    let serial = 0;
    const hasAll = (): boolean => texts.every((text) => received.some((one) => one.text === text));
    // Delivery is not guaranteed, so resend until each has arrived.
    await subject.until('the datagrams', () => {
      send(sender, texts[serial % texts.length] ?? '', serverAddress);
      serial += 1;
      return hasAll();
    });
    for (const { text, from } of received) {
      assert.ok(texts.includes(text), text);
      assert.equal(from, `${clientAddress.host}:${clientAddress.port}`);
    }
    sender.close();
    receiver.close();
  });

  test(`${name}: a datagram contains the bytes as they were when it was sent`, async () => {
    const subject = await make();
    const { clientAddress, serverAddress } = addressesOf(subject);
    const received: number[] = [];
    const onDatagram = (bytes: Uint8Array): void => void received.push(bytes[0] ?? -1);
    const receiver = await subject.server.bindDatagrams(serverAddress, [clientAddress], onDatagram);
    const sender = await subject.client.bindDatagrams(
      clientAddress,
      [serverAddress],
      () => undefined,
    );
    await subject.until('a datagram', () => {
      sender.send(Uint8Array.of(7), serverAddress);
      return received.length > 0;
    });
    assert.deepEqual([...new Set(received)], [7]);
    sender.close();
    receiver.close();
  });

  test(`${name}: a port can be bound only once, until it is closed`, async () => {
    const subject = await make();
    const { clientAddress, serverAddress } = addressesOf(subject);
    const received = { first: 0, second: 0 };
    const first = await subject.server.bindDatagrams(serverAddress, [clientAddress], () => {
      received.first += 1;
    });
    const secondBind = subject.server.bindDatagrams(
      serverAddress,
      [clientAddress],
      () => undefined,
    );
    await assert.rejects(secondBind, (error) => errorCode(error) === 'EADDRINUSE');
    const sender = await subject.client.bindDatagrams(
      clientAddress,
      [serverAddress],
      () => undefined,
    );
    first.close();
    // The port may close in a later event-loop iteration.
    await subject.settle();
    send(sender, 'to nobody', serverAddress);
    await subject.settle();
    const second = await subject.server.bindDatagrams(serverAddress, [clientAddress], () => {
      received.second += 1;
    });
    await subject.until('a datagram', () => {
      send(sender, 'to the second', serverAddress);
      return received.second > 0;
    });
    assert.equal(received.first, 0);
    sender.close();
    send(sender, 'after the end', serverAddress);
    sender.close();
    second.close();
  });
}

function addressesOf({ ports: [server, client], host, clientHost }: DatagramsUnderTest) {
  return {
    serverAddress: { host, port: server },
    clientAddress: { host: clientHost, port: client },
  };
}

function send(
  port: DatagramPort,
  text: string,
  to: { readonly host: string; readonly port: number },
): void {
  port.send(Buffer.from(text), to);
}
