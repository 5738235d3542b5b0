/** Decoding of the messages between `picket join` and `picket invite`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ExitCode } from '../../../../node/server/runtime/exit-codes.ts';
import { decodeOffer, decodeRequest } from '../../../../node/tools/cli/setup/messages.ts';
import { packageVersion } from '../../../../node/tools/management/package-files.ts';

const OFFER = {
  sid: 2,
  ensembleId: '0123456789abcdef',
  members: 'server.1=pi1:2888:3888:participant;0.0.0.0:2181\nversion=1',
  onlineSids: [1],
  settings: { tickTime: '1000' },
  domain: '',
  clusterKey: 'hunter2\n',
  superLogin: 'super:hunter2',
  files: { users: [['ana', 'hunter2\u200b']], brokerPassword: 'hunter2\t' },
};

test('an offer keeps every character of its secrets, and drops unknown fields', () => {
  const { servers, ...offer } = decodeOffer({ ...OFFER, colour: 'green' });
  assert.deepEqual(offer, OFFER);
  assert.equal(servers[0]?.host, 'pi1');
});

test('a malformed offer is refused without quoting it', () => {
  for (const invalid of [
    { sid: 'hunter2' },
    { members: 'hunter2' },
    { clusterKey: ['hunter2'] },
    { files: { users: ['hunter2'] } },
  ])
    assert.throws(() => decodeOffer({ ...OFFER, ...invalid }), {
      message: /^the offer is malformed(?!.*hunter)/,
    });
});

test('a refusal never exits with code 0, or drives the terminal', () => {
  assert.throws(() => decodeOffer({ refusal: 'no\u001b[2J', exitCode: 0 }), {
    message: 'no?[2J',
    exitCode: ExitCode.rejected,
  });
});

test('a request needs the same version, and a valid line', () => {
  const request = { version: packageVersion(), line: 'pi2:2888:3888' };
  assert.equal(decodeRequest(request).server.host, 'pi2');
  assert.throws(() => decodeRequest({ version: '99.0.0' }), /99\.0\.0.*install the same version/);
  assert.throws(() => decodeRequest({ ...request, line: 7 }), /the request is malformed/);
});
