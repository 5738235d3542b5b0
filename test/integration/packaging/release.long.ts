/**
 * Builds the packages and the release files as on a computer without Debian's tools: from a source
 * archive with CRLF line ends, and with only Node.js and npm on the PATH.
 */
import assert from 'node:assert/strict';
import { isUtf8 } from 'node:buffer';
import fs from 'node:fs';
import path from 'node:path';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { ACTIONLINT } from '../../helpers/interop/software.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { run } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { SourceArchive } from './source-archive.ts';

const VERSION = packageVersion();
const OWN_ARCH = (await run('dpkg', ['--print-architecture'])).trim();
const source = await SourceArchive.install();

interopTest('a package needs only Node.js and npm, and dpkg unpacks it', [], async () => {
  const output = await source.npm(['run', 'package', '--', `--arch=${OWN_ARCH}`]);
  assert.match(output, /Works, but is not stripped: that needs llvm-strip, or Debian's binutils-/);
  const file = path.join(source.dir, `packages/picket_${VERSION}_${OWN_ARCH}.deb`);
  assert.ok(fs.statSync(file).size < 40e6);
  const root = tempDir();
  const dpkg = [`--root=${root}`, `--log=${root}/log`, '--force-not-root', '--force-bad-path'];
  await run('dpkg', [...dpkg, '--unpack', file]);
  // dpkg puts a conffile in place only when it configures, as in the `package` trial.
  const changed = await run('dpkg', [...dpkg, '--verify', 'picket']);
  assert.deepEqual(changed.replace(/ +/g, ' ').trimEnd().split('\n'), [
    'missing c /etc/needrestart/conf.d/picket.conf',
    'missing c /etc/picket/zoo.cfg',
  ]);
  assert.equal(await run(`${root}/usr/bin/picket`, ['--version']), `${VERSION}\n`);
  assert.equal(fs.statSync(`${root}/var/lib/dpkg/info/picket.postinst`).mode & 0o777, 0o755);
  const withCrlf = fs.readdirSync(root, { recursive: true, encoding: 'utf8' }).filter((name) => {
    const bytes = fs.statSync(`${root}/${name}`).isFile() && fs.readFileSync(`${root}/${name}`);
    return bytes && isUtf8(bytes) && bytes.includes('\r\n');
  });
  assert.deepEqual(withCrlf, []);
  const picture = (await run('git', ['ls-files', 'docs/*.png'], { cwd: REPO_DIR })).split('\n')[0];
  const packaged = fs.readFileSync(`${root}/usr/share/doc/picket/${picture}`);
  assert.ok(packaged.equals(fs.readFileSync(`${REPO_DIR}/${picture}`)));
});

interopTest('a package is reproducible without git', [], async () => {
  const build = async (): Promise<Buffer> => {
    await source.npm(['run', 'package', '--', '--arch=armhf']);
    return fs.readFileSync(path.join(source.dir, `packages/picket_${VERSION}_armhf.deb`));
  };
  assert.ok((await build()).equals(await build()));
});

interopTest('a complete release is refused with CRLF line ends', [], async () => {
  const release = source.npm(['run', 'release', '--', '--complete']);
  await assert.rejects(release, /npm tarball and the collection: that needs LF line ends/);
});

interopTest('a release names what it leaves out, and has checksums', ['ansible'], async () => {
  await source.copySources('\n');
  const output = await source.npm(['run', 'release', '--', '--quick'], ['ansible-galaxy']);
  assert.match(output, /^Left out stripping the arm64 package: that needs llvm-strip/m);
  assert.match(output, /^Left out the container images: that needs a working podman or docker/m);
  const cwd = path.join(source.dir, 'release');
  const names = [
    `picket-cluster-${VERSION}.tar.gz`,
    `picket-zk-${VERSION}.tgz`,
    ...['amd64', 'arm64', 'armhf'].map((arch) => `picket_${VERSION}_${arch}.deb`),
  ];
  assert.deepEqual(fs.readdirSync(cwd).sort(), ['SHA256SUMS', ...names]);
  const checked = await run('sha256sum', ['--strict', '-c', 'SHA256SUMS'], { cwd });
  assert.equal(checked, names.map((name) => `${name}: OK\n`).join(''));
  await assert.rejects(source.npm(['run', 'release']), /release contains \S+: empty it/);
});

interopTest('--complete fails before it builds anything if a tool is missing', [], async () => {
  const release = source.npm(['run', 'release', '--', '--complete', '--out=complete']);
  await assert.rejects(release, /forbids leaving out:.*collection: that needs ansible-galaxy/s);
  assert.ok(!fs.existsSync(path.join(source.dir, 'complete')));
});

interopTest('a release is refused if the versions differ', [], async () => {
  source.edit('CHANGELOG.md', /^## .*/m, '## Unreleased');
  source.edit('ansible/galaxy.yml', /^version: .*/m, 'version: 0.0.1');
  await assert.rejects(
    source.npm(['run', 'release', '--', '--tag=v0.0.2']),
    /galaxy.yml says 0.0.1, and .*CHANGELOG.md says Unreleased, and --tag says 0.0.2\./,
  );
});

interopTest('the workflows pass actionlint', ['actionlint'], async () => {
  await run(`${ACTIONLINT.dir}/bin/actionlint`, [], { cwd: REPO_DIR });
});
