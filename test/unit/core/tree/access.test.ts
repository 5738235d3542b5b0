import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { checkAcl, fixupAcl, maskDigest } from '../../../../node/core/tree/acl/access.ts';
import { type Acl, ANYONE, Perms } from '../../../../node/core/tree/acl/acl.ts';
import { rangeBits } from '../../../../node/core/tree/acl/ip-match.ts';
import { cpuTimeMs } from '../../../helpers/system/cpu-time.ts';

function entry(scheme: string, id: string, perms: number = Perms.all): Acl {
  return { perms, id: { scheme, id } };
}

const HOST = { scheme: 'ip', id: '10.1.2.3' };
const ANN = { scheme: 'digest', id: 'ann:hash' };

test('world:anyone grants its permissions to everyone', () => {
  const acl = [entry('world', 'anyone', Perms.read)];
  assert.equal(checkAcl(acl, Perms.read, [HOST]), true);
  assert.equal(checkAcl(acl, Perms.write, [HOST]), false);
  assert.equal(checkAcl(acl, Perms.read, []), true);
});

test('any one of the requested permissions is enough', () => {
  const acl = [entry('world', 'anyone', Perms.admin)];
  assert.equal(checkAcl(acl, Perms.read | Perms.admin, [HOST]), true);
});

test('a digest id must match exactly', () => {
  const acl = [entry('digest', 'ann:hash')];
  assert.equal(checkAcl(acl, Perms.read, [HOST, ANN]), true);
  assert.equal(checkAcl(acl, Perms.read, [{ scheme: 'digest', id: 'ann:other' }]), false);
  assert.equal(checkAcl(acl, Perms.read, [{ scheme: 'x509', id: 'ann:hash' }]), false);
});

test('permissions of several matching entries add up', () => {
  const acl = [entry('digest', 'ann:hash', Perms.read), entry('ip', '10.1.2.3', Perms.write)];
  assert.equal(checkAcl(acl, Perms.write, [HOST, ANN]), true);
  assert.equal(checkAcl(acl, Perms.delete, [HOST, ANN]), false);
});

test('super is allowed by every ACL', () => {
  const acl = [entry('digest', 'ann:hash', Perms.read)];
  assert.equal(checkAcl(acl, Perms.admin, [HOST, { scheme: 'super', id: '' }]), true);
});

test('an empty ACL allows everything', () => {
  assert.equal(checkAcl([], Perms.write, []), true);
});

const IP_CASES: readonly (readonly [string, string, boolean])[] = [
  ['10.1.2.3', '10.1.2.3', true],
  ['10.1.2.3', '10.1.2.4', false],
  ['10.1.2.3', '10.1.0.0/16', true],
  ['10.2.2.3', '10.1.0.0/16', false],
  ['10.1.2.3', '10.1.2.1/31', false],
  ['10.1.2.3', '10.1.2.2/31', true],
  ['10.1.2.3', '0.0.0.0/0', true],
  ['::ffff:10.1.2.3', '10.1.0.0/16', true],
  ['10.1.2.3', '::ffff:10.1.2.3', true],
  ['fe80::1', 'fe80:0:0:0:0:0:0:1', true],
  ['fe80::1%eth0', 'fe80::/10', true],
  ['2001:db8::1', 'fe80::/10', false],
  ['2001:db8:1:2::9', '2001:db8:1::/48', true],
  ['2001:db8:2:2::9', '2001:db8:1::/48', false],
  ['::1', '127.0.0.1', false],
  ['nonsense', '0.0.0.0/0', false],
];
for (const [address, expression, expected] of IP_CASES) {
  test(`address ${address} is ${expected ? '' : 'not '}in ${expression}`, () => {
    const acl = [entry('ip', '192.168.0.0/16'), entry('ip', expression, Perms.read)];
    assert.equal(checkAcl(acl, Perms.read, [{ scheme: 'ip', id: address }]), expected);
    assert.equal(checkAcl(acl, Perms.write, [{ scheme: 'ip', id: address }]), false);
  });
}

const BAD_IPS = ['', '10.1.2', '10.1.2.256', '10.1.2.3/33', '10.1.2.3/', '10.1.2.3/-1', ':::'];
for (const text of [
  ...BAD_IPS,
  '1:2:3',
  '::1/129',
  '1::2::3',
  '1:2:3:4:5:6:7:8:9',
  'g::1',
  '1.2.3.4::',
  '1:2:3:4:5:6:7::8',
]) {
  test(`${JSON.stringify(text)} is not a valid address`, () => {
    // The last case is invalid because it has eight groups, which leaves none for `::`.
    assert.equal(rangeBits(text), null);
  });
}

test('a valid ACL is stored unchanged', () => {
  const acl = [entry('world', 'anyone'), entry('ip', '10.0.0.0/8'), entry('digest', 'a:b')];
  assert.deepEqual(fixupAcl(acl, [HOST]), acl);
});

test('duplicate entries are stored once', () => {
  const acl = [entry('world', 'anyone'), entry('ip', '::1'), entry('world', 'anyone')];
  assert.deepEqual(fixupAcl(acl, [HOST]), acl.slice(0, 2));
});

test("auth expands to the connection's authenticated ids", () => {
  const bob = { scheme: 'digest', id: 'bob:hash' };
  assert.deepEqual(fixupAcl([entry('auth', '', Perms.read)], [HOST, ANN, ANYONE, bob]), [
    { perms: Perms.read, id: ANN },
    { perms: Perms.read, id: bob },
  ]);
});

const INVALID_ACLS: Readonly<Record<string, readonly Acl[] | null>> = {
  'that is null': null,
  'that is empty': [],
  'with auth on an unauthenticated connection': [entry('auth', '')],
  'with an unknown scheme': [entry('world', 'anyone'), entry('kerberos', 'x')],
  'with a world id other than anyone': [entry('world', 'ann')],
  'with a digest without a hash': [entry('digest', 'ann')],
  'with a digest with an empty hash': [entry('digest', 'ann:')],
  'with a digest of three parts': [entry('digest', 'ann:b:c')],
  'with an invalid address': [entry('ip', '10.0.0')],
  'with super': [entry('super', 'x')],
};
for (const [title, acl] of Object.entries(INVALID_ACLS)) {
  test(`an ACL ${title} is invalid`, () => {
    assert.equal(fixupAcl(acl, [HOST, { scheme: 'super', id: '' }]), ErrorCode.invalidAcl);
  });
}

test('hashes are masked and other ids are not', () => {
  assert.deepEqual(maskDigest([entry('digest', 'ann:hash', 3), entry('ip', '::1', 1)]), [
    entry('digest', 'ann:x', 3),
    entry('ip', '::1', 1),
  ]);
});

test('a digest id with many colons is validated in linear time', () => {
  const startedMs = cpuTimeMs();
  const result = fixupAcl([entry('digest', `${':'.repeat(200_000)}x`)], []);
  assert.equal(result, ErrorCode.invalidAcl);
  assert.ok(cpuTimeMs() - startedMs < 2_000);
});

test('a digest id has two parts, and trailing colons are ignored', () => {
  for (const id of ['a:b', ':b', 'a:b::', '::b:', ':', '', 'a::b', 'a', 'a:']) {
    const isValid = ['a:b', ':b', 'a:b::'].includes(id);
    const acl = [entry('digest', id)];
    assert.deepEqual(fixupAcl(acl, []), isValid ? acl : ErrorCode.invalidAcl, id);
  }
});

test('an ACL with many addresses is indexed only once', () => {
  const acl = Array.from({ length: 30_000 }, (_, i) => entry('ip', `10.9.${i >> 8}.${i & 255}`));
  const startedMs = cpuTimeMs();
  for (let i = 0; i < 2_000; i += 1) {
    // Each request that a learner forwards has a new array of ids.
    assert.equal(checkAcl(acl, Perms.read, [{ scheme: 'ip', id: '10.8.0.1' }]), false);
  }
  assert.ok(cpuTimeMs() - startedMs < 5_000);
});
