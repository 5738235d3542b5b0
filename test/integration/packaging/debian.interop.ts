/**
 * Tests quick builds of the Debian package. Slower tests are in `debian-release.long.ts` and the
 * `package-power` trial.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { describe, test } from 'node:test';
import { ARCHITECTURES } from '../../../deploy/debian/architectures.ts';
import { fetchNodeRuntime } from '../../../deploy/debian/node-runtime.ts';
import { buildPackage } from '../../helpers/commands/debian-package.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { softwareMissing } from '../../helpers/interop/software.ts';
import { isShortRun } from '../../helpers/runner/short-run.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { run } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { assertLintianIsClean, assertServesEmulated, unpack } from './debian-checks.ts';

const BUILDER = path.join(REPO_DIR, 'dist/deploy/debian/main.js');

const { PICKET_REQUIRE_INTEROP } = process.env;
const skip = PICKET_REQUIRE_INTEROP !== '1' && (softwareMissing(['packaging']) ?? false);

// These tests run concurrently. That rules out `interopTest`, which stops all of this file's
// programs after each test.
describe('the Debian package', { skip, concurrency: 2 }, () => {
  if (!isShortRun) {
    test('for arm64 passes lintian and serves under emulation', async () => {
      const out = tempDir();
      const file = await buildPackage({ out, arch: 'arm64' });
      await assertLintianIsClean(file);
      const root = await unpack(file);
      const node = ['-L', '/usr/aarch64-linux-gnu', `${root}/usr/lib/picket/bin/node`];
      await assertServesEmulated(root, 'qemu-aarch64-static', node);
    });
  }

  test('has a man page, bash completion, and an exemption from needrestart', async () => {
    const out = tempDir();
    const root = await unpack(await buildPackage({ out, arch: 'armhf' }));
    const page = await run('man', ['-l', `${root}/usr/share/man/man1/picket.1.gz`]);
    assert.match(page, /picket log dump .*\n +print every record[\s\S]*--log-dir/);
    const completion = `${root}/usr/share/bash-completion/completions/picket`;
    assert.equal(fs.readFileSync(completion, 'utf8'), await picketOutput(['completion']));
    // As in needrestart: evaluate the file, and match each unit against the keys of override_rc.
    const script = `our %nrconf = (override_rc => { qr/^dbus/ => 0 }); do(shift); die $@ if $@;
      my $rules = $nrconf{override_rc};
      for my $unit (@ARGV) {
        print "$unit " unless grep { $unit =~ $_ && !$rules->{$_} } keys %$rules;
      }`;
    const units = fs.readdirSync(`${root}/usr/lib/systemd/system`);
    const services = [...units.filter((it) => it.endsWith('.service')), 'dbus.service'];
    const file = `${root}/etc/needrestart/conf.d/picket.conf`;
    const restarted = await run('perl', ['-e', script, file, ...services, 'picket-app.service']);
    assert.equal(restarted.trim(), 'picket-app.service');
  });

  test('prints the manual on a system that excludes /usr/share/doc', async () => {
    const root = await unpack(await buildPackage({ out: tempDir(), arch: 'armhf' }));
    fs.rmSync(`${root}/usr/share/doc`, { recursive: true });
    const program = [process.execPath, `${root}/usr/lib/picket/dist/node/cli/main.js`];
    const page = await picketOutput(['help', 'operate/monitoring'], { program });
    assert.match(page, /^# Monitoring\n.*\[\/usr\/share\/doc\/picket\/docs\/web-ui\.png\]/s);
    fs.rmSync(`${root}/usr/lib/picket/docs`, { recursive: true });
    await assert.rejects(picketOutput(['help', '--list'], { program }), /not in .*Reinstall/);
  });

  test('builds reproducibly, regardless of the umask', async () => {
    const out = tempDir();
    const file = await buildPackage({ out, arch: 'armhf' });
    const first = fs.readFileSync(file);
    fs.rmSync(file);
    const build = [process.execPath, BUILDER, '--quick', '--arch=armhf', `--out=${out}`];
    await run('sh', ['-c', 'umask 077; exec "$@"', 'sh', ...build]);
    assert.ok(first.equals(fs.readFileSync(file)));
  });

  test('is not built with invalid options or a Node.js that has the wrong hash', async () => {
    const build = (option: string) => run(process.execPath, [BUILDER, option]);
    await assert.rejects(build('--arch=mips'), /--arch.*arm64, amd64, armhf/);
    await assert.rejects(build('--version=v1'), /--version is "v1": start with a digit/);
    await assert.rejects(build(`--out=${BUILDER}`), /--out is .*name a directory/);
    const other = { ...ARCHITECTURES.arm64, nodeIntegrity: 'sha512-other' };
    await assert.rejects(fetchNodeRuntime(other), /not the nodeIntegrity in/);
  });
});
