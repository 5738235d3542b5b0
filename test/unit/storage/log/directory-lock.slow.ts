/** Directory locking with real processes, in separate pid namespaces where available. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, it, mock } from 'node:test';
import { DataDirLockedError } from '../../../../node/storage/log/errors.ts';
import { CRASH_MARKER_NAME, KERNEL_LOCK_NAME } from '../../../../node/storage/log/layout.ts';
import {
  type LockOptions,
  lockDirectory,
  lockOwner,
} from '../../../../node/storage/log/lock/lock-file.ts';
import {
  currentProcessOwner,
  formatLockOwner,
  parseLockOwner,
} from '../../../../node/storage/log/lock/lock-owner.ts';
import { Program, until } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const MODULE = new URL('../../../../node/storage/log/lock/lock-file.js', import.meta.url).href;
const NAMESPACE = ['unshare', '-pf', '--mount-proc', '--kill-child'];
const hasNamespaces = spawnSync('unshare', ['-pf', '--mount-proc', 'true']).status === 0;
const skip = !hasNamespaces && 'this user may not create a pid namespace';

const NO_RETRY = { timeoutMs: 0 };
const LONG_TIMEOUT = { timeoutMs: 60_000 };
/** Long enough for a heavily loaded machine. */
const BEAT_MS = 500;
const HEARTBEAT_OPTIONS = { ...NO_RETRY, beatMs: BEAT_MS };

let directory: string;
let programs: Program[];

beforeEach(() => {
  directory = tempDir();
  programs = [];
});
afterEach(async () => {
  mock.restoreAll();
  for (const program of programs) await program.stop('SIGKILL');
});

interface Environment {
  readonly inNamespace?: boolean;
  /** Hides the `flock` command. */
  readonly withoutFlock?: boolean;
}

/** Runs `code` in a child process that has imported the lock module. */
function run(
  code: string,
  { inNamespace = false, withoutFlock = false }: Environment = {},
): Program {
  const text = `
    import { lockDirectory, lockOwner } from ${JSON.stringify(MODULE)};
    const directory = ${JSON.stringify(directory)};
    ${withoutFlock ? "process.env.PATH = '/nowhere';" : ''}
    ${code}`;
  const argv = [process.execPath, '--input-type=module', '-e', text];
  if (inNamespace) argv.unshift(...NAMESPACE);
  const program = new Program(argv[0] ?? '', argv.slice(1));
  programs.push(program);
  return program;
}

/** Starts a process that holds the lock until it is killed. */
async function startLockHolder(
  environment?: Environment,
  options: LockOptions = NO_RETRY,
): Promise<Program> {
  const program = run(
    `lockDirectory(directory, ${JSON.stringify(options)});
    console.log('locked');
    setInterval(() => {}, 1000);`,
    environment,
  );
  await program.waitFor(/locked/);
  return program;
}

/** Tries to lock from another process. Resolves to `locked` or the error message. */
async function tryLock(
  environment?: Environment,
  options: LockOptions = NO_RETRY,
): Promise<string> {
  const program = run(
    `try {
      lockDirectory(directory, ${JSON.stringify(options)}).release();
      console.log('locked');
    } catch (error) {
      console.log(error.name + ': ' + error.message);
    }`,
    environment,
  );
  return (await program.awaitSuccess()).trim();
}

const { PATH } = process.env;
afterEach(() => Object.assign(process.env, { PATH }));

describe('the directory lock', () => {
  it('identifies its owner and is released on exit, even if a child process survives', async () => {
    const owner = run(`
      import { spawn } from 'node:child_process';
      lockDirectory(directory);
      const child = spawn('sleep', ['60'], { stdio: 'ignore', detached: true });
      console.log('child ' + child.pid);`);
    const [, child] = await owner.waitFor(/child (\d+)/);
    const expected = new RegExp(`^process ${owner.pid} is using`);
    assert.throws(
      () => lockDirectory(directory, NO_RETRY),
      (error) => error instanceof DataDirLockedError && expected.test(error.message),
    );
    assert.equal(lockOwner(directory), owner.pid);
    process.kill(owner.pid, 'SIGKILL');
    await owner.exited;
    process.kill(Number(child), 0);
    assert.equal(lockOwner(directory), undefined);
    lockDirectory(directory, NO_RETRY).release();
    process.kill(Number(child), 'SIGKILL');
    assert.deepEqual(fs.readdirSync(directory), [KERNEL_LOCK_NAME]);
  });

  it('is retried while another process holds it briefly', async () => {
    const owner = run(`
      const lock = lockDirectory(directory);
      console.log('locked');
      process.stdin.once('data', () => lock.release());`);
    await owner.waitFor(/locked/);
    const contender = run(`
      const { wait } = Atomics;
      Atomics.wait = (...call) => {
        console.log('waits');
        return wait(...call);
      };
      lockDirectory(directory, ${JSON.stringify(LONG_TIMEOUT)});
      console.log('locked');`);
    await contender.waitFor(/waits/);
    owner.write('go\n');
    await contender.waitFor(/locked/);
  });

  it('holds between processes that cannot see each other', { skip }, async () => {
    const containedOwner = await startLockHolder({ inNamespace: true });
    const pid = lockOwner(directory);
    assert.ok(typeof pid === 'number' && pid !== 1, 'the pid is translated to this namespace');
    assert.throws(() => lockDirectory(directory, NO_RETRY), DataDirLockedError);
    const hidden =
      /^DataDirLockedError: a process in another container or on another board is using/;
    assert.match(await tryLock({ inNamespace: true }), hidden);
    await containedOwner.stop('SIGKILL');
    assert.equal(await tryLock({ inNamespace: true }), 'locked');
    const lock = lockDirectory(directory);
    assert.match(await tryLock({ inNamespace: true }), hidden);
    const probe = run('console.log(lockOwner(directory));', { inNamespace: true });
    assert.equal((await probe.awaitSuccess()).trim(), 'null');
    lock.release();
  });

  it('finds an owner whose sandbox shows it another boot id', () => {
    const lock = lockDirectory(directory);
    const file = path.join(directory, KERNEL_LOCK_NAME);
    const [pid, startTime] = fs.readFileSync(file, 'utf8').split(' ');
    fs.writeFileSync(file, `${pid} ${startTime} other-boot 0\n`);
    assert.equal(lockOwner(directory), process.pid);
    fs.writeFileSync(file, `${pid} 1${startTime} other-boot 0\n`);
    assert.equal(lockOwner(directory), null);
    lock.release();
  });

  it('does not apply to a copy of the directory', async () => {
    const lock = lockDirectory(directory);
    const copy = path.join(directory, 'copy');
    fs.mkdirSync(copy);
    for (const name of [KERNEL_LOCK_NAME, CRASH_MARKER_NAME]) {
      fs.copyFileSync(path.join(directory, name), path.join(copy, name));
    }
    assert.equal(lockOwner(copy), undefined);
    lockDirectory(copy, NO_RETRY).release();
    lock.release();
  });

  it('replaces the crash marker of an earlier run, whatever it holds', () => {
    const marker = path.join(directory, CRASH_MARKER_NAME);
    const owner = currentProcessOwner();
    for (const content of [`${formatLockOwner(owner)}\n`, '0 - other-boot\n', '', 'nonsense']) {
      fs.writeFileSync(marker, content);
      assert.equal(lockOwner(directory), undefined);
      const lock = lockDirectory(directory, NO_RETRY);
      assert.deepEqual(parseLockOwner(fs.readFileSync(marker, 'utf8')), owner);
      lock.release();
      assert.deepEqual(fs.readdirSync(directory), [KERNEL_LOCK_NAME]);
    }
  });

  it('leaves the crash marker to a process that has taken over', () => {
    const lock = lockDirectory(directory);
    fs.writeFileSync(path.join(directory, KERNEL_LOCK_NAME), '1 2 other-board 0000000000\n');
    lock.release();
    assert.ok(fs.existsSync(path.join(directory, CRASH_MARKER_NAME)));
  });
});

describe('locking without a reliable kernel lock', () => {
  it('warns once and detects a dead owner', async () => {
    Object.assign(process.env, { PATH: '/nowhere' });
    const owner = await startLockHolder({ withoutFlock: true });
    assert.equal(lockOwner(directory), owner.pid);
    assert.throws(() => lockDirectory(directory, NO_RETRY), new RegExp(`process ${owner.pid} is`));
    await owner.stop('SIGKILL');
    const warnings: string[] = [];
    const warn = (message: string): unknown => warnings.push(message);
    lockDirectory(directory, { ...NO_RETRY, warn }).release();
    assert.equal(warnings.length, 1);
    assert.match(warnings.join(), /there is no flock command/);
  });

  it('watches the heartbeat of an owner that is not visible', { skip }, async () => {
    const hidden = { inNamespace: true, withoutFlock: true };
    const owner = await startLockHolder({ withoutFlock: true }, HEARTBEAT_OPTIONS);
    assert.match(
      await tryLock(hidden, HEARTBEAT_OPTIONS),
      /a process in another container or on another board is/,
    );
    await owner.stop('SIGKILL');
    assert.equal(await tryLock(hidden, HEARTBEAT_OPTIONS), 'locked');
  });

  it('watches the heartbeat of a process that uses another mount', async () => {
    const owner = run(`
      import fs from 'node:fs';
      const lock = lockDirectory(directory);
      const file = directory + '/${KERNEL_LOCK_NAME}';
      const text = fs.readFileSync(file, 'utf8').slice(0, -3);
      lock.release();
      let count = 10;
      setInterval(() => {
        count = count === 99 ? 10 : count + 1;
        fs.writeFileSync(file, text + count + '\\n', { flag: 'r+' });
        if (count === 12) console.log('beats');
      }, ${BEAT_MS / 2});`);
    await owner.waitFor(/beats/);
    Object.assign(process.env, { PATH: '/nowhere' });
    assert.throws(() => lockDirectory(directory, HEARTBEAT_OPTIONS), DataDirLockedError);
    await owner.stop('SIGKILL');
    lockDirectory(directory, HEARTBEAT_OPTIONS).release();
  });

  it('does not keep the process alive', async () => {
    const owner = run('lockDirectory(directory);', { withoutFlock: true });
    assert.equal(await owner.awaitSuccess(), '');
  });

  it('terminates an owner whose lock was taken over', async () => {
    const owner = await startLockHolder({ withoutFlock: true }, HEARTBEAT_OPTIONS);
    fs.writeFileSync(path.join(directory, KERNEL_LOCK_NAME), '1 2 other-board 0000000000\n');
    await owner.waitFor(/stalled for so long that another one took over its lock/);
    assert.notEqual((await owner.exited).code, 0);
  });

  it('uses a heartbeat on a shared file system even if the lock was granted', async () => {
    const NFS = 0x6969n;
    const local = fs.statfsSync(directory, { bigint: true });
    mock.method(fs, 'statfsSync', () => ({ ...local, type: NFS }));
    const warnings: string[] = [];
    const warn = (message: string): unknown => warnings.push(message);
    const lock = lockDirectory(directory, { ...HEARTBEAT_OPTIONS, warn });
    assert.match(warnings.join(), / is on NFS/);
    const readHeartbeat = (): string =>
      fs.readFileSync(path.join(directory, KERNEL_LOCK_NAME), 'utf8');
    const first = readHeartbeat();
    await until('a heartbeat', 10_000, () => readHeartbeat() !== first);
    lock.release();
  });
});
