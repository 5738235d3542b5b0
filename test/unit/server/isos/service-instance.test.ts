import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseZnodeData } from '../../../../node/server/isos/json.ts';
import {
  decodeInstance,
  encodeInstance,
  isStored,
  parseRegistration,
} from '../../../../node/server/isos/service-instance.ts';

test('without a uriSpec, the endpoint is built from address and port', () => {
  const endpointOf = (fields: object) => decodeInstance('i', fields).endpoint;
  assert.equal(endpointOf({ address: 'pi3', port: 80, uriSpec: null }), 'http://pi3:80');
  assert.equal(endpointOf({ address: 'fd00::1', port: 80, sslPort: 81 }), 'https://[fd00::1]:81');
  assert.equal(endpointOf({ address: 'pi3', port: null }), 'http://pi3');
});

test('Curator and Spring can take an instance out of service', () => {
  const spring = (status: string) => ({ payload: { metadata: { instance_status: status } } });
  const states = [{ enabled: false }, spring('OUT_OF_SERVICE'), spring('up'), {}];
  assert.deepEqual(
    states.map((fields) => decodeInstance('i', fields).enabled),
    [false, false, undefined, undefined],
  );
});

test('a znode with any other data is an instance without an endpoint', () => {
  const deep = `{"payload":${'['.repeat(50_000)}${']'.repeat(50_000)}}`;
  for (const text of ['', 'on', 'null', '{"uriSpec":{"parts":[null,{"value":{}}]}}', deep]) {
    assert.deepEqual(decodeInstance('i', parseZnodeData(Buffer.from(text))), {
      id: 'i',
      endpoint: null,
    });
  }
});

test('a registration round-trips, so that renewals do not write', () => {
  const endpoint = 'https://[fd00::1]/{x}?ä';
  for (const data of [
    { payload: null },
    { payload: { '@class': 'a.C' } },
    { payload: { '@class': 'a.B' }, isos: 1, port: 2 },
  ]) {
    const stored = JSON.parse(encodeInstance('/ISoS/a/b/c/i', { endpoint, data }, '0x1', 'a.B'));
    assert.deepEqual(decodeInstance('i', stored), { id: 'i', endpoint, data });
    assert.deepEqual([stored.name, stored.address, stored.sslPort], ['c', 'fd00::1', 443]);
  }
});

test('a renewal replaces what 0.2.0 stored in a form that Java cannot read', () => {
  const payload = { '@class': 'a.Unknown' };
  for (const registration of [
    { endpoint: 'http://pi3:80/items/{id}', data: {} },
    { endpoint: 'http://pi3:80/', data: { payload } },
  ]) {
    const stored = JSON.parse(encodeInstance('/ISoS/a/b/c/i', registration, '0x1', 'a.B'));
    assert.ok(isStored(stored, registration, 'a.B'));
    const old = {
      ...stored,
      payload: registration.data.payload ?? null,
      uriSpec: { parts: [{ value: registration.endpoint, variable: false }] },
      isos: { lease: '0x1', data: {} },
    };
    assert.equal(decodeInstance('i', old).endpoint, registration.endpoint);
    assert.ok(!isStored(old, registration, 'a.B'));
  }
});

test('a host with an umlaut is still accepted after many renewals', () => {
  for (let i = 0; i < 30_000; i += 1) parseRegistration({ endpoint: 'http://küche.local:80/' });
});
