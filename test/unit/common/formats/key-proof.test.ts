import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  createChallenge,
  createProof,
  isValidProof,
} from '../../../../node/common/formats/key-proof.ts';

const [OLD, NEW] = [Buffer.from('the old cluster key'), Buffer.from('the new cluster key')];
const SERVER = { address: '192.0.2.1', port: 2181 };
const challenge = createChallenge();

test('a proof holds only for its key, challenge, address and port', () => {
  const key = { first: OLD };
  const proof = createProof(key, challenge, SERVER);
  assert.ok(isValidProof(proof, key, challenge, { ...SERVER, address: '::ffff:192.0.2.1' }));
  assert.ok(!isValidProof(proof, { first: NEW }, challenge, SERVER));
  assert.ok(!isValidProof(proof, key, createChallenge(), SERVER));
  assert.ok(!isValidProof(proof, key, challenge, { ...SERVER, address: '192.0.2.2' }));
  assert.ok(!isValidProof(proof, key, challenge, { ...SERVER, port: 2182 }));
  for (const length of [0, 31])
    assert.ok(!isValidProof(proof.subarray(0, length), key, challenge, SERVER));
});

test('boards that share one key during a rotation accept each other', () => {
  const rotating = { first: NEW, second: OLD };
  const pairs = [
    [rotating, { first: OLD }],
    [{ first: OLD }, rotating],
  ] as const;
  for (const [client, server] of pairs)
    assert.ok(isValidProof(createProof(client, challenge, SERVER), server, challenge, SERVER));
});
