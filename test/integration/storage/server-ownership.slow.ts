/** The owners and modes of data files, and the printed remedies for wrong ones. */

import assert from 'node:assert/strict';
import { execFileSync, execSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { makePrivateDirectory } from '../../../node/storage/log/private-files.ts';
import { doctorReport } from '../../helpers/commands/doctor-command.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitExit, ServerHome } from '../../helpers/servers/server-home.ts';
import { startServerAsUser } from '../../helpers/system/other-user.ts';
import { killAll } from '../../helpers/system/processes.ts';

const USER = 65_534;
const NO_ADMIN = 'admin.enableServer=false';

describe('a service user', { skip: process.getuid?.() !== 0 && 'needs root' }, () => {
  let home: ServerHome;
  let port: number;

  beforeEach(async () => {
    home = new ServerHome();
    [port = 0] = await claimPorts(1);
    fs.chownSync(home.dir, USER, USER);
    home.configure(port, [NO_ADMIN]);
  });

  afterEach(() => {
    killAll();
    home.remove();
  });

  async function serveAsUser(): Promise<void> {
    const server = startServerAsUser(USER, home.configFile);
    await server.waitFor(/picket is up/);
    await server.stop('SIGTERM');
  }

  async function readRefusal(): Promise<string> {
    const { code, output } = await awaitExit(startServerAsUser(USER, home.configFile));
    assert.equal(code, 3, output);
    return JSON.parse(output.trimEnd().split('\n').at(-1) ?? '').msg;
  }

  async function followRemedy(): Promise<void> {
    const message = await readRefusal();
    const [, command] = /sudo (chown -R .*)/.exec(message) ?? [];
    assert.ok(command !== undefined, message);
    execSync(command);
    await serveAsUser();
  }

  /** Lists what belongs to another user or group, or has a mode beyond 0750 or 0640. */
  function findOpenFiles(...directories: string[]): string {
    const modes = '-perm /027 -o -type f -perm /110';
    const tests = `! -type s ( ! -uid ${USER} -o ! -gid ${USER} -o ${modes} )`;
    return execFileSync('find', [...directories, ...tests.split(' '), '-ls']).toString();
  }

  it('owns the private files that root has created with the server and the tools', async () => {
    const picket = (...args: string[]) => picketOutput(args, { cwd: home.dir });
    fs.mkdirSync(path.join(home.dir, 'disk'));
    const dataLogDir = path.join(home.dir, 'disk/log');
    home.configure(port, [NO_ADMIN, `dataLogDir=${dataLogDir}`]);
    const server = await home.serve();
    await picket('cli', '--server', `127.0.0.1:${port}`, 'create', '/secret');
    await picket(
      'backup',
      'tree.backup',
      '--config',
      'zoo.cfg',
      '--allow-same-disk',
      '--wait',
      '30',
    );
    await server.stop('SIGKILL');
    assert.equal(findOpenFiles(home.dataDir, dataLogDir), '');
    await picket('export', 'zoo.cfg', '--to', 'export');
    await picket('set-aside', 'zoo.cfg');
    fs.rmSync(dataLogDir, { recursive: true });
    await picket('import', 'export', '--to', 'zoo.cfg');
    assert.equal(findOpenFiles(home.dataDir, dataLogDir, `${home.dir}/export/version-2`), '');
    await serveAsUser();
  });

  it('shares a group-writable directory with root if the umask allows it', async (t) => {
    const umask = process.umask(0o002);
    t.after(() => process.umask(umask));
    execFileSync('install', ['-d', '-m', '2775', '-g', String(USER), home.dataDir]);
    await (await home.serve()).stop('SIGTERM');
    await serveAsUser();
    const open = execSync('find . -mindepth 1 -perm /007', { cwd: home.dataDir });
    assert.equal(String(open), '');
  });

  it('does not share its own directory merely because of the umask', (t) => {
    const umask = process.umask(0o002);
    t.after(() => process.umask(umask));
    execFileSync('install', ['-d', '-m', '775', '-o', `${USER}`, '-g', `${USER}`, home.dataDir]);
    makePrivateDirectory(`${home.dataDir}/journal`);
    assert.equal(fs.statSync(`${home.dataDir}/journal`).mode & 0o777, 0o750);
  });

  it('owns a directory that root has created several levels below its own', () => {
    makePrivateDirectory(path.join(home.dir, 'a/b/c'));
    assert.equal(findOpenFiles(path.join(home.dir, 'a/b/c')), '');
  });

  it('is told by picket doctor how to protect readable data and keys', async () => {
    const key = path.join(home.dir, 'key');
    fs.writeFileSync(key, 'the key that all boards share\n');
    home.configure(port, [NO_ADMIN, `picket.cluster.keyFile=${key}`]);
    fs.chownSync(key, USER, USER);
    await serveAsUser();
    execFileSync('chmod', ['-R', 'o+rX', home.dir]);
    const examine = async (): Promise<string[]> => {
      const { findings } = await doctorReport({ file: home.configFile });
      return findings.filter((it) => it.code === 'file-readable').map((it) => it.remedy ?? it.text);
    };
    const remedies = await examine();
    assert.equal(remedies.length, 2);
    for (const remedy of remedies) execSync(remedy.slice(remedy.indexOf('chmod')));
    assert.deepEqual(await examine(), []);
    await serveAsUser();
  });

  it('starts after one chown when its journal belongs to root', async () => {
    await serveAsUser();
    for (const file of home.files('journal')) fs.chownSync(file, 0, 0);
    await followRemedy();
  });

  it('starts after one chown when root created directories with spaces and quotes', async () => {
    const dataLogDir = path.join(home.dir, "the pi's log");
    home.configure(port, [NO_ADMIN, `dataLogDir=${dataLogDir}`], path.join(home.dir, 'my data'));
    for (const it of [dataLogDir, path.join(home.dir, 'my data')]) fs.mkdirSync(it);
    await (await home.serve()).stop('SIGKILL');
    await followRemedy();
  });

  it("is not advised to chown a shared directory or another service's", async () => {
    fs.mkdirSync(home.dataDir);
    await (await home.serve()).stop('SIGTERM');
    const other = path.join(home.dataDir, 'dpkg');
    fs.mkdirSync(other);
    assert.doesNotMatch(await readRefusal(), /chown/);
    fs.rmdirSync(other);
    fs.chownSync(home.dataDir, USER - 1, USER - 1);
    const refusal = await readRefusal();
    assert.doesNotMatch(refusal, /chown/);
    assert.match(refusal, /with sudo, because .* belongs to uid 65533/);
  });
});
