import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { describe, it } from 'node:test';
import { FormatError } from '../../../../node/common/tls/der.ts';
import { formatName, matchesHost } from '../../../../node/common/tls/names.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { resolvesTo } from '../../../../node/server/net/peer/security/certificate-tls.ts';
import { createTestAuthority } from '../../../helpers/tls/certificates.ts';
import { type Attribute, der, encodeName, randomName } from '../../../helpers/tls/stores.ts';

const format = (...parts: Attribute[][]): string => formatName(encodeName(parts));

describe('an x509 id', () => {
  it("has Java's order, keywords and escapes", () => {
    assert.equal(
      format([['C', 'PT']], [['O', 'Acme, Inc.']], [['CN', 'pi1']]),
      'CN=pi1,O=Acme\\, Inc.,C=PT',
    );
    assert.equal(
      format([
        ['OU', 'a'],
        ['CN', 'b'],
      ]),
      'CN=b+OU=a',
    );
    assert.equal(format([['CN', ' é=#; x ']]), 'CN=\\ é\\=\\#\\; x\\ ');
    const email = der(0x16, Buffer.from('jo@ex.org'));
    assert.equal(format([['email', email]]), '1.2.840.113549.1.9.1=#16096a6f4065782e6f7267');
  });

  it('decodes the string types of older CAs', () => {
    assert.equal(format([['CN', der(0x1e, Buffer.from('Zoë', 'utf16le').swap16())]]), 'CN=Zoë');
    assert.equal(format([['CN', der(0x14, Buffer.from('Zoë', 'latin1'))]]), 'CN=Zoë');
  });

  it('can be split again, so that no value poses as another attribute', () => {
    for (let seed = 1; seed <= 1000; seed++) {
      const parts = randomName(new Prng(seed));
      const name = format(...parts);
      const sizes = name
        .replace(/\\./gs, '')
        .split(',')
        .map((part) => part.split('+').length);
      assert.deepEqual(
        sizes.reverse(),
        parts.map(({ length }) => length),
        `seed ${seed}`,
      );
      const plain = name.replace(/\\(00|.)/gs, (_, char) => (char === '00' ? '\0' : char));
      for (const [type, value] of parts.flat()) {
        if (typeof value !== 'string' || /[a-z]/.test(type)) continue;
        assert.ok(plain.includes(`${type}=${value}`), `seed ${seed}`);
      }
    }
  });

  it('of damaged bytes is a name or a FormatError', () => {
    let refusals = 0;
    for (let seed = 1; seed <= 2000; seed++) {
      const prng = new Prng(seed);
      const bytes = encodeName(randomName(prng));
      bytes[prng.below(bytes.length)] = prng.pick([0, 0x80, 0x84, 0xff, prng.below(256)]);
      try {
        formatName(bytes);
      } catch (error) {
        assert.ok(error instanceof FormatError, `seed ${seed}: ${error}`);
        refusals += 1;
      }
    }
    assert.ok(refusals > 200);
    assert.throws(() => formatName(Buffer.alloc(100_000, Buffer.of(0x30, 0x80))), FormatError);
  });
});

it('a certificate matches only the hosts that it names', async () => {
  const authority = await createTestAuthority('CA');
  const hosts = ['pi1.local', '10.0.0.1', 'fe80::1'];
  const certificate = new X509Certificate((await authority.board('pi9', { hosts })).cert);
  const candidates = [
    'PI1.local',
    'pi1.local.',
    '10.0.0.1',
    'fe80::1%eth0',
    'pi9',
    '10.0.0.2',
    '.local',
  ];
  assert.deepEqual(
    candidates.filter((host) => matchesHost(certificate, host)),
    candidates.slice(0, 4),
  );
});

it('one name with the address admits an unlisted server, even if other lookups hang', async () => {
  const authority = await createTestAuthority('CA');
  const { cert } = await authority.board('pi4', { hosts: ['unknown', 'slow', 'pi4.local'] });
  const check = (address: string, slow: Promise<string[]>): Promise<boolean> =>
    resolvesTo(new X509Certificate(cert), address, {
      isOwn: async () => false,
      lookUp: async (name) => {
        if (name === 'unknown') throw new Error('no such name');
        return name === 'slow' ? await slow : ['192.0.2.4'];
      },
    });
  assert.equal(await check('192.0.2.4', new Promise(() => undefined)), true);
  assert.equal(await check('192.0.2.5', Promise.resolve([])), false);
});
