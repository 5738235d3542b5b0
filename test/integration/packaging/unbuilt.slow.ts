/** If the program is not built or cannot run, `picket` prints the commands that fix it. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { beforeEach, test } from 'node:test';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { Program, run } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const INSTALLED_FILES = ['package.json', 'deploy'];
const CLONE_FILES = [...INSTALLED_FILES, 'package-lock.json', 'scripts'];

let root = '';
beforeEach(() => {
  root = fs.realpathSync(tempDir());
});

/** Copies these files of the repository into a folder in `root`. */
function copyFiles(files: readonly string[], name = 'picket'): string {
  for (const file of files) {
    fs.cpSync(path.join(REPO_DIR, file), path.join(root, name, file), { recursive: true });
  }
  return path.join(root, name);
}

async function runAndGetError(home: string, cwd = home): Promise<string> {
  const program = new Program(process.execPath, [`${home}/deploy/bin/picket.js`, 'up'], { cwd });
  assert.equal((await program.exited).code, 2);
  return program.output;
}

test('a clone installed with npm ci --omit=dev suggests npm run build', async () => {
  const clone = copyFiles(CLONE_FILES);
  await run('npm', ['ci', '--omit=dev', '--offline', '--no-audit'], { cwd: clone });
  const steps = 'npm run build\n';
  assert.equal(await runAndGetError(clone), `Picket is not built yet: ${steps}`);
  assert.equal(await runAndGetError(clone, root), `Picket is not built yet: cd picket && ${steps}`);
});

test('an installation from a git URL without scripts suggests reinstalling', async () => {
  const home = copyFiles(INSTALLED_FILES, 'node_modules/picket-zk');
  assert.match(await runAndGetError(home), /install it again with --ignore-scripts=false$/m);
  const packages = { 'node_modules/picket-zk': { resolved: 'git+https://example.org/it.git#1' } };
  fs.writeFileSync(`${root}/node_modules/.package-lock.json`, JSON.stringify({ packages }));
  const flags = '--ignore-scripts=false --allow-git=root';
  const install = `npm install ${flags} 'git+https://example.org/it.git#1'`;
  const expected = `Install it again: npm uninstall picket-zk && ${install}\n`;
  assert.ok((await runAndGetError(home)).endsWith(expected));
});

test('the command and the build reject a Node.js version that is too old', async () => {
  const home = copyFiles(CLONE_FILES);
  const manifest = path.join(home, 'package.json');
  const text = fs.readFileSync(manifest, 'utf8').replace('^20.19 || >=22.3', '>=99.1');
  fs.writeFileSync(manifest, text);
  const { node } = process.versions;
  const expected = `Picket needs Node.js 99.1 or newer; this is ${node}, ${process.execPath}\n`;
  assert.equal(await runAndGetError(home), expected);
  const start = new Program('npm', ['start', '--silent'], { cwd: home });
  assert.deepEqual([(await start.exited).code, start.output], [2, expected]);
});

test('the command and the build reject the versions between 20 and 22.3', async () => {
  const home = copyFiles(CLONE_FILES);
  const run = async (version: string, script: string): Promise<string> => {
    const pretend = `Object.defineProperty(process.versions, 'node', { value: '${version}' })`;
    const args = ['--import', `data:text/javascript,${pretend}`, script];
    return (await new Program(process.execPath, args, { cwd: home }).awaitExit(60_000)).output;
  };
  const command = 'deploy/bin/picket.js';
  assert.match(await run('20.18.3', command), /^Picket needs Node.js 20.19 or newer; this is 20/);
  assert.match(await run('21.7.3', command), /^Picket needs Node.js 22.3 or newer; this is 21/);
  for (const script of [command, 'scripts/build.js'])
    assert.match(await run('22.2.0', script), /^Picket needs Node.js 22.3 or newer; this is 22/);
  for (const version of ['20.19.0', '22.3.0', '23.0.0'])
    assert.match(await run(version, command), /^Picket is not built yet/);
});

test('npm test reports a failed installation without a stack trace', async () => {
  const env = { ...process.env, npm_config_offline: 'true', npm_config_cache: `${root}/empty` };
  const program = new Program('npm', ['test', '--silent'], { cwd: copyFiles(CLONE_FILES), env });
  assert.equal((await program.exited).code, 1);
  assert.match(program.output, /ENOTCACHED[\s\S]*\nCould not install the dependencies.*\n$/);
});

test('npm start installs and builds; the program is rebuilt only when its sources change', async () => {
  const clone = copyFiles([...CLONE_FILES, 'node', 'firmware-host', 'docs', 'tsconfig.json']);
  const env = { ...process.env, npm_config_offline: 'true', NODE_ENV: 'production' };
  const start = new Program('npm', ['start', '--silent', '--', '--help'], { cwd: clone, env });
  assert.equal((await start.exited).code, 0, start.output);
  assert.match(start.output, /^Installing.*Building the program \(not built yet\).*picket up/s);
  assert.ok(!fs.existsSync(path.join(clone, 'node_modules/@biomejs')), 'it needs no linter');
  const build = async (): Promise<[number | null, string]> => {
    const program = new Program(process.execPath, ['scripts/build.js', 'program'], { cwd: clone });
    return [(await program.exited).code, program.output];
  };
  const main = path.join(clone, 'node/tools/cli/main.ts');
  fs.utimesSync(main, 0, 0);
  assert.deepEqual(await build(), [0, '']);

  fs.appendFileSync(main, 'not TypeScript at all');
  const [code, output] = await build();
  assert.equal(code, 1);
  assert.match(output, /^Building the program \(sources changed\)[\s\S]*tools\/cli\/main\.ts:\d+/);
  // The previous build is still complete.
  await run(process.execPath, ['deploy/bin/picket.js', 'lab', 'list'], { cwd: clone });
  assert.ok(fs.existsSync(path.join(clone, 'dist/node/log/lock/heartbeat-worker.js')));
});
