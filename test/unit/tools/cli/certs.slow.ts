import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { describe, it } from 'node:test';
import { parseProperties } from '../../../../node/common/config/properties.ts';
import {
  type CertsOptions,
  updateCertificates,
} from '../../../../node/tools/cli/certs/certs-command.ts';
import { certsLines } from '../../../../node/tools/cli/certs/certs-report.ts';
import { parseCertificates } from '../../../../node/tools/cli/certs/files.ts';
import { runPicket } from '../../../helpers/commands/run-picket.ts';
import { encodeAsText } from '../../../helpers/commands/saved-forms.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';
import { createTestAuthority } from '../../../helpers/tls/certificates.ts';

const DAY_MS = 86_400_000;
const NOW_MS = Date.UTC(2030, 0, 1);
const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

class Folder {
  readonly parent = tempDir();
  readonly root = path.join(this.parent, 'tls ä');

  /** Runs the command, and returns the change of each certificate that it issued. */
  async run(options: Partial<CertsOptions>, nowMs = NOW_MS): Promise<Record<string, string>> {
    const { certificates } = await updateCertificates(this.root, options, nowMs);
    return Object.fromEntries(
      certificates.flatMap((it) => (it.change ? [[it.name, it.change]] : [])),
    );
  }

  async assertRefused(options: Partial<CertsOptions>, message: RegExp, nowMs = NOW_MS) {
    const before = this.contents();
    await assert.rejects(this.run(options, nowMs), message);
    assert.deepEqual(this.contents(), before);
  }

  path(file: string): string {
    return path.join(this.root, file);
  }

  read(file: string): string {
    return fs.readFileSync(this.path(file), 'utf8');
  }

  certificate(file: string): X509Certificate {
    return new X509Certificate(this.read(file));
  }

  trusts(store: string, certificate: X509Certificate): boolean {
    return parseCertificates(this.read(store)).some((it) => certificate.verify(it.publicKey));
  }

  /** Includes any file that was written beside the directory. */
  contents(): Record<string, string> {
    const names = fs.readdirSync(this.parent, { recursive: true, encoding: 'utf8' });
    const files = names.map((it) => path.relative(this.root, path.join(this.parent, it)));
    const isFile = (it: string): boolean => fs.statSync(this.path(it)).isFile();
    return Object.fromEntries(files.filter(isFile).map((it) => [it, this.read(it)]));
  }
}

async function rack(): Promise<Folder> {
  const folder = new Folder();
  await folder.run({ board: ['pi1,192.0.2.1'], client: ['app', 'laptop'] });
  return folder;
}

describe('picket certs', () => {
  it('creates separate CAs and certificates that are valid at any date', async () => {
    const folder = await rack();
    const board = folder.certificate('boards/pi1.pem');
    const client = folder.certificate('clients/app.pem');
    for (const each of [board, client, ...parseCertificates(folder.read('ca-bundle.pem'))]) {
      assert.equal(each.validFrom, 'Jan  1 00:00:00 1970 GMT');
      assert.equal(each.validTo, 'Dec 31 23:59:59 9999 GMT');
    }
    const trust = ['board-ca.pem', 'client-ca.pem', 'ca-bundle.pem'].map((store) =>
      [board, client].map((it) => folder.trusts(store, it)).join(),
    );
    assert.deepEqual(trust, ['true,false', 'false,true', 'true,true']);
    assert.deepEqual(board.keyUsage, ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
    assert.deepEqual(client.keyUsage, ['1.3.6.1.5.5.7.3.2']);
    assert.deepEqual([board.ca, client.ca], [false, false]);
    const { entries } = parseProperties(folder.read('clients/app.properties'));
    const locations = entries.filter(({ key }) => key.endsWith('.location')).map((it) => it.value);
    assert.deepEqual(locations, [folder.path('clients/app.pem'), folder.path('board-ca.pem')]);
  });

  it('keeps keys from other users', { skip: process.platform === 'win32' }, async () => {
    const folder = await rack();
    const keys = Object.entries(folder.contents()).filter(([, text]) => text.includes('PRIVATE'));
    assert.equal(keys.length, 5);
    for (const [file, text] of keys) {
      assert.match(text, /^-----BEGIN PRIVATE KEY-----\n/);
      assert.equal(fs.statSync(folder.path(file)).mode & 0o777, 0o600, file);
      assert.equal(fs.statSync(path.dirname(folder.path(file))).mode & 0o777, 0o700, file);
    }
  });

  it('adds only what is missing, and keeps an edited properties file', async () => {
    const folder = await rack();
    fs.appendFileSync(folder.path('clients/app.properties'), 'picket.sasl.jaasFile=jaas.conf\n');
    const before = folder.contents();
    const same = { board: ['pi1,192.0.2.1'], client: ['app'] };
    assert.equal((await updateCertificates(folder.root, same)).changed, false);
    fs.rmSync(folder.path('board-ca.pem'));
    fs.rmSync(folder.path('ca-bundle.pem'));
    assert.deepEqual(await folder.run({ board: ['pi1', 'pi2'] }), { pi2: 'created' });
    const added = { [path.join('boards', 'pi2.pem')]: folder.read('boards/pi2.pem') };
    assert.deepEqual(folder.contents(), { ...before, ...added });
  });

  it("reissues a board's certificate when its hosts change", async () => {
    const folder = await rack();
    const board = ['pi1,Bücher.example,[2001:DB8:0::1],fe80::1%eth0,::ffff:192.0.2.9'];
    assert.deepEqual(await folder.run({ board }), { pi1: 'hosts' });
    const certificate = folder.certificate('boards/pi1.pem');
    for (const host of ['pi1', 'pi1.local', 'xn--bcher-kva.example', 'localhost']) {
      assert.equal(certificate.checkHost(host), host);
    }
    for (const address of ['2001:db8::1', 'fe80::1', '::ffff:192.0.2.9', '127.0.0.1', '::1']) {
      assert.equal(certificate.checkIP(address), address);
    }
    assert.equal(certificate.checkIP('192.0.2.1'), undefined);
    assert.deepEqual(await folder.run({ board }), {});
  });

  it('takes the boards from a zoo.cfg in any encoding', async () => {
    const folder = await rack();
    const config = path.join(tempDir(), 'zoo.cfg');
    const hosts = ['192.0.2.1', 'pi2.example.org', '[2001:db8::3]'];
    const lines = hosts.map((host, index) => `server.${index + 1}=${host}:2888:3888\n`);
    const changes = [];
    for (const bytes of encodeAsText(`clientPort=x\n${lines.join('')}`).values()) {
      fs.writeFileSync(config, bytes);
      changes.push(...Object.keys(await folder.run({ config })));
    }
    assert.deepEqual(changes, ['pi2.example.org', '2001-db8--3']);
    const { certificates } = await updateCertificates(folder.root, {});
    const pi2 = certificates.find(({ name }) => name === 'pi2.example.org');
    assert.deepEqual(pi2?.hosts, ['pi2.example.org', 'pi2', 'pi2.local', ...LOOPBACK]);
    assert.ok(folder.certificate('boards/2001-db8--3.pem').checkIP('2001:db8::3'));
    fs.writeFileSync(config, 'server.1=pi1:2888\n');
    await folder.assertRefused({ config }, /server\.1=.*election port is missing/);
    fs.writeFileSync(config, 'dataDir=/data\n');
    await folder.assertRefused({ config }, /no server lines/);
  });

  it('treats names as text', async () => {
    const folder = new Folder();
    const names = ['Acme, Inc.', 'a+OU=b,CN=super', '#00', "it's $(x); é"];
    await folder.run({ client: names });
    for (const name of names) {
      const { subject } = folder.certificate(`clients/${name}.pem`).toLegacyObject();
      assert.deepEqual({ ...subject }, { CN: name });
    }
    assert.deepEqual(await folder.run({ client: names.map((it) => it.normalize('NFD')) }), {});
  });

  it('refuses bad names and hosts before it writes', async () => {
    const folder = await rack();
    for (const name of ['../x', '..', '/x', 'a\\b', '', ' a', 'a\nb', '\x1b[2J', 'é'.repeat(33)]) {
      await folder.assertRefused({ board: ['pi2'], client: [name] }, /--client .*: a name/s);
      await folder.assertRefused({ board: [name] }, /--board .*: a name/s);
    }
    for (const host of ['pi:2888', '*.example', 'a/b', '', '10.1', '192.0.2.300', 'a..b']) {
      await folder.assertRefused({ board: [`pi2,${host}`] }, /must be a host name or an IP/);
    }
    const many = Array.from({ length: 100 }, (_, index) => `192.0.2.${index}`);
    await folder.assertRefused({ board: [`pi2,${many.join()}`] }, /at most 100 hosts/);
    await folder.assertRefused({ client: ['pi1'] }, /there is a board named "pi1"/);
    await folder.assertRefused({ client: ['App'] }, /there is a client named "app"/);
    await folder.assertRefused({ withdraw: ['../private/board-ca-1'] }, /no such certificate/);
    await new Folder().assertRefused({}, /add --board, --client or --config/);
  });

  it('limits the lifetime of the named certificates, and renews them 30 days ahead', async () => {
    const folder = await rack();
    const period = (): number[] => {
      const { validFrom, validTo } = folder.certificate('clients/app.pem');
      return [validFrom, validTo].map((it) => Math.round((Date.parse(it) - NOW_MS) / DAY_MS) || 0);
    };
    await folder.assertRefused({ lifetime: 90 }, /the date is 1970-01-02/, DAY_MS);
    assert.deepEqual(await folder.run({ client: ['app'], lifetime: 90 }), { app: 'lifetime' });
    assert.deepEqual(period(), [0, 90]);
    assert.deepEqual(await folder.run({ client: ['app'], lifetime: 90 }, NOW_MS + 59 * DAY_MS), {});
    assert.deepEqual(await folder.run({}, NOW_MS + 61 * DAY_MS), { app: 'renewed' });
    assert.deepEqual(period(), [61, 151]);
    assert.deepEqual(await folder.run({ board: ['pi1'], renew: true }), { pi1: 'renewed' });
    assert.deepEqual(await folder.run({ lifetime: Number.POSITIVE_INFINITY }), { app: 'lifetime' });
    assert.equal(Object.keys(await folder.run({ lifetime: 7 })).length, 3);
    assert.deepEqual(await folder.run({}), {});
  });

  it('withdraws a certificate with a new CA, which is trusted beside the old one', async () => {
    const folder = await rack();
    const withdrawn = folder.certificate('clients/laptop.pem');
    const oldKey = folder.read('private/client-ca-1.pem');
    const report = await updateCertificates(folder.root, { withdraw: ['laptop'] });
    assert.match(certsLines(report).join('\n'), /app +reissued: new CA.*--drop-old-ca client/s);
    assert.deepEqual(fs.readdirSync(folder.path('clients')), ['app.pem', 'app.properties']);
    const app = folder.certificate('clients/app.pem');
    assert.notEqual(app.issuer, withdrawn.issuer);
    const trust = () => [app, withdrawn].map((it) => folder.trusts('ca-bundle.pem', it));
    assert.deepEqual(trust(), [true, true]);
    await folder.run({ dropOldCa: ['board'] });
    assert.deepEqual(trust(), [true, true]);
    await folder.run({ dropOldCa: ['client'] });
    assert.deepEqual(await folder.run({}), {});
    assert.deepEqual(trust(), [true, false]);
    assert.equal(folder.read('private/client-ca-1.pem'), oldKey);
  });

  it('gives a new key to a board that is withdrawn and named', async () => {
    const folder = await rack();
    const stolen = folder.certificate('boards/pi1.pem');
    assert.deepEqual(await folder.run({ withdraw: ['pi1'], board: ['pi1'] }), { pi1: 'new-ca' });
    const replacement = folder.certificate('boards/pi1.pem');
    assert.equal(replacement.publicKey.equals(stolen.publicKey), false);
    assert.equal(replacement.subjectAltName, stolen.subjectAltName);
  });

  it('completes a CA replacement that was interrupted after its first write', async () => {
    const folder = await rack();
    const before = folder.contents();
    await folder.run({ newCa: ['board'] });
    for (const [file, text] of Object.entries(before)) fs.writeFileSync(folder.path(file), text);
    assert.deepEqual(await folder.run({}), { pi1: 'new-ca' });
    assert.equal(parseCertificates(folder.read('ca-bundle.pem')).length, 3);
  });

  it('never replaces a lost or damaged CA silently', async () => {
    const folder = await rack();
    const old = folder.certificate('boards/pi1.pem');
    const refusal = /key of the board CA is missing or damaged.*--new-ca board/;
    const damaged = folder.read('private/board-ca-1.pem').slice(100);
    fs.writeFileSync(folder.path('private/board-ca-1.pem'), damaged);
    await folder.assertRefused({ board: ['pi2'] }, refusal);
    assert.deepEqual(await folder.run({ newCa: ['board'] }), { pi1: 'new-ca' });
    assert.equal(folder.read('private/board-ca-1.pem'), damaged);
    assert.ok(folder.trusts('board-ca.pem', old));
    await folder.run({ newCa: ['board'] });
    fs.rmSync(folder.path('private/board-ca-3.pem'));
    await folder.assertRefused({}, refusal);
    fs.rmSync(folder.path('private'), { recursive: true });
    fs.rmSync(folder.path('board-ca.pem'));
    await folder.assertRefused({}, refusal);
  });

  it("does not overwrite another CA's certificate", async () => {
    const folder = await rack();
    const { file } = await (await createTestAuthority('other')).board('pi2');
    fs.copyFileSync(file, folder.path('boards/pi2.pem'));
    await folder.assertRefused({ board: ['pi2'] }, /pi2\.pem is damaged, or was not issued here/);
    assert.deepEqual(Object.keys(await folder.run({ renew: true })), ['pi1', 'app', 'laptop']);
  });

  it('lets concurrent first runs agree on one CA', async () => {
    const folder = new Folder();
    const names = ['a', 'b', 'c'];
    await Promise.all(names.map((name) => folder.run({ board: [name] })));
    assert.equal(parseCertificates(folder.read('board-ca.pem')).length, 1);
    for (const name of names) {
      assert.ok(folder.trusts('board-ca.pem', folder.certificate(`boards/${name}.pem`)));
    }
  });

  it('prints the lines for zoo.cfg, JSON, or one line with an exit code', async () => {
    const folder = new Folder();
    const certs = (...args: string[]) => runPicket(['certs', ...args]);
    const first = await certs(folder.root, '--board', 'pi1,192.0.2.1', '--board', 'pi2');
    assert.match(
      first.output,
      /^board +pi1 +created +never +pi1, pi1.local, 192.0.2.1\nboard +pi2/m,
    );
    assert.match(first.output, /^ +secureClientPort=2281\n +ssl.keyStore.location=/m);
    const [json, badName, badDirectory] = await Promise.all([
      certs(folder.root, '--json'),
      certs(folder.root, '--client', '\x1b[2J'),
      certs(folder.path('board-ca.pem'), '--client', 'app'),
    ]);
    assert.deepEqual([json.code, badName.code, badDirectory.code], [0, 2, 3]);
    // The output includes stderr, which has a warning where /tmp is a tmpfs.
    assert.equal(JSON.parse(json.output.replace(/^warning: .*/m, '')).changed, false);
    assert.match(badName.output, /^picket certs: --client "\\u001b\[2J": .*\n$/);
  });
});
