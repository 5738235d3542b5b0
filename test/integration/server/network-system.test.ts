/** The system network: the shared contract tests, plus behavior specific to real sockets. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { systemNetwork } from '../../../node/server/net/system-network.ts';
import { datagramContract } from '../../contract/datagram-contract.ts';
import { type NetworkUnderTest, networkContract } from '../../contract/network-contract.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { eventually, runIterations } from '../../helpers/system/processes.ts';

const HOST = '127.0.0.1';

const ON_LOOPBACK: NetworkUnderTest = {
  server: systemNetwork,
  client: systemNetwork,
  host: HOST,
  clientHost: HOST,
  until: eventually,
  settle: () => runIterations(),
};

networkContract('real network', () => ON_LOOPBACK);
datagramContract('real network', async () => {
  const [first = 0, second = 0] = await claimPorts(2);
  return { ...ON_LOOPBACK, ports: [first, second] };
});

/** Unread bytes in the kernel's receive queue of a UDP port on loopback. */
function receiveQueueBytes(port: number): number {
  const hex = port.toString(16).toUpperCase().padStart(4, '0');
  const sockets = fs.readFileSync('/proc/net/udp', 'utf8');
  const [, bytes] =
    new RegExp(`0100007F:${hex} \\S+ \\S+ [0-9A-F]+:([0-9A-F]+)`).exec(sockets) ?? [];
  assert.ok(bytes !== undefined, 'the port is bound');
  return Number.parseInt(bytes, 16);
}

test('a datagram has been sent when `send` returns', async () => {
  const [to = 0, from = 0] = await claimPorts(2);
  const destination = { host: HOST, port: to };
  const receiver = await systemNetwork.bindDatagrams(destination, [], () => undefined);
  const sender = await systemNetwork.bindDatagrams(
    { host: HOST, port: from },
    [destination],
    () => {},
  );
  try {
    assert.equal(receiveQueueBytes(to), 0);
    sender.send(Buffer.from('the dying gasp'), destination);
    assert.ok(receiveQueueBytes(to) > 0);
  } finally {
    sender.close();
    receiver.close();
  }
});
