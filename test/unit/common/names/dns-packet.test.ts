/** DNS packets: decoding, also after random damage, and their exchange over UDP. */
import assert from 'node:assert/strict';
import dgram from 'node:dgram';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'node:test';
import {
  decodeResponse,
  encodeQuery,
  RecordType,
} from '../../../../node/common/names/dns-packet.ts';
import { queryUdp } from '../../../../node/common/names/udp-query.ts';
import { Prng } from '../../../../node/core/prng.ts';

const QUESTION = { id: 7, name: 'pi.local', type: RecordType.a };
/** Type A, class IN with the cache flush bit, a TTL, and the length of an address. */
const A = '0001 8001 0000000a 0004';
const RECORDS = [
  `c00c ${A} 0a000001`,
  `0178 c00f ${A} 0a000009`,
  'c00c 0010 0001 0000000a 0001 00',
  `025049 c00f ${A} 0a000002`,
];

test('only the records for the name and the type count', () => {
  const answers = ['10.0.0.1', '10.0.0.2'];
  assert.deepEqual(decodeResponse(respond(RECORDS), QUESTION), { code: 0, answers });
});

test('a query, another id, a pointer loop and a truncated packet are refused', () => {
  const whole = respond(RECORDS);
  const cuts = [...whole.keys()].map((length) => whole.subarray(0, length));
  const invalid = [`c01a ${A} 0a000001`, `0178 c01a ${A} 0a000001`, 'c00c 0001 0001 0000000a 0000'];
  for (const packet of [encodeQuery(QUESTION), ...cuts, ...invalid.map((it) => respond([it]))])
    assert.equal(decodeResponse(packet, QUESTION), null, packet.toString('hex'));
  assert.equal(decodeResponse(whole, { ...QUESTION, id: 8 }), null);
});

test('damaged packets yield valid answers or none', () => {
  const prng = new Prng(1);
  const whole = respond([...RECORDS, 'c00c 000c 0001 0000000a 0004 0178 c00f']);
  for (let round = 0; round < 30_000; round++) {
    const packet = Buffer.concat([whole, prng.bytes(prng.below(20))]);
    for (let count = 1 + prng.below(6); count > 0; count--)
      packet[2 + prng.below(packet.length - 2)] = prng.pick([0, 0xc0, 0xff, prng.below(256)]);
    const addresses = decodeResponse(packet, QUESTION)?.answers ?? [];
    const names = decodeResponse(packet, { ...QUESTION, type: RecordType.ptr })?.answers ?? [];
    assert.ok(addresses.every(net.isIPv4) && names.every((it) => it.length < 255), `${round}`);
  }
});

test('a lost query is repeated, and replies from another port are ignored', async (t) => {
  const bind = () => dgram.createSocket('udp4').bind(0, '127.0.0.1');
  const [server, stranger] = [bind(), bind()];
  t.after(() => [server.close(), stranger.close()]);
  await once(server, 'listening');
  let count = 0;
  server.on('message', (query, { port, address }) => {
    count += 1;
    const reply = respond([`c00c ${A} 0a00000${count}`], query);
    (count === 1 ? stranger : server).send(reply, port, address);
  });
  const options = { timeoutMs: 30_000, accepts: () => true };
  const reply = await queryUdp(QUESTION, [server.address()], options);
  assert.deepEqual(reply?.answers, ['10.0.0.2']);
});

function respond(records: readonly string[], query = encodeQuery(QUESTION)): Buffer {
  const packet = Buffer.concat([query, Buffer.from(records.join('').replaceAll(' ', ''), 'hex')]);
  packet.writeUInt16BE(0x8400, 2);
  packet.writeUInt16BE(records.length, 6);
  return packet;
}
