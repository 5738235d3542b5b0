/** Checks the page on the protocol between servers against the codecs. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { decodeFromLeader, decodeFromLearner } from '../../node/common/jute/quorum-packet.ts';
import { decodeFields, encodeTrailer } from '../../node/common/jute/trailer.ts';
import { JuteWriter } from '../../node/common/jute/writer.ts';
import { PacketType } from '../../node/core/zab/messages.ts';
import { codesIn, proseOf, rowsOf } from '../helpers/repository/pages.ts';
import { readFile } from '../helpers/repository/source-files.ts';

const { text } = readFile('PROTOCOL.md');
const packets = Object.entries(PacketType).map(([key, type]) => ({
  name: key.toUpperCase(),
  type,
}));
/** Every property of the proxy is set, so the encoder writes every key that it knows. */
const fields = [...decodeFields(encodeTrailer(new Proxy({}, { get: () => true }))).keys()];

describe('the protocol page', () => {
  it('lists exactly the packet types, with their numbers', () => {
    const standard = rowsOf(text, 'phase').map((cells) => cells.at(-1));
    const extensions = rowsOf(text, 'packet').map(([packet]) => packet);
    const listed = [...standard, ...extensions].join('\n').matchAll(/`([A-Z]+)` (\d\w*)/g);
    assertSame(
      Array.from(listed, ([, name, type]) => `${name} ${Number(type)}`),
      packets.map(({ name, type }) => `${name} ${type}`),
    );
  });

  it('lists exactly the keys of the trailer', () => {
    const listed = rowsOf(text, 'field').flatMap(([field]) => codesIn(field));
    assertSame(listed, fields);
  });

  it('lists exactly the keys of the ensemble report', () => {
    const source = readFile('node/common/jute/ensemble-report.ts').text;
    const [report = ''] = /^export interface EnsembleReport \{.*?^\}/ms.exec(source) ?? [];
    const [paragraph] = /^A report has .*?\n\n/ms.exec(text) ?? [];
    const keys = report.match(/(?<=^ {2}readonly )\w+/gm) ?? [];
    assert.ok(keys.length > 0);
    assertSame(codesIn(paragraph), keys);
  });

  it('names the senders that the decoders accept', () => {
    for (const [packet = '', from] of rowsOf(text, 'packet')) {
      const type = Number(packet.split(' ')[1]);
      const senders = [
        ...(accepts(decodeFromLeader, type) ? ['Leader'] : []),
        ...(accepts(decodeFromLearner, type) ? ['Learner'] : []),
      ];
      assert.equal(from, senders.length === 2 ? 'Both' : senders[0], packet);
    }
  });

  it('refers only to packets and fields that exist', () => {
    const mentioned = codesIn(proseOf(text)).filter((code) => /^[A-Z]+$/.test(code));
    const required = rowsOf(text, 'packet').flatMap((cells) => codesIn(cells[2]));
    const known = [...packets.map(({ name }) => name), ...fields];
    const unknown = [...mentioned, ...required].filter((code) => !known.includes(code));
    assert.deepEqual(unknown, []);
  });
});

/** Fails on missing, unknown and duplicate entries. */
function assertSame(listed: readonly string[], product: readonly string[]): void {
  assert.deepEqual([...listed].sort(), [...product].sort());
}

/** Whether the decoder knows the type. It may still reject this packet, which has no data. */
function accepts(decode: typeof decodeFromLeader, type: number): boolean {
  try {
    decode(new JuteWriter().int(type).long(0).int(-1).int(-1).take());
    return true;
  } catch (error) {
    return !String(error).includes('does not send packets of type');
  }
}
