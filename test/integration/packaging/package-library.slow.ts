/**
 * Installs the `npm pack` tarball into an empty project, and uses the library there: the programs
 * of the README and the guide as printed, and the examples. Only the servers' address is replaced.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { TestBroker } from '../../helpers/mqtt/mqtt.ts';
import { settingsOf } from '../../helpers/repository/page-settings.ts';
import {
  type Block,
  blocksOf,
  patternOf,
  programsOf,
  readPage,
} from '../../helpers/repository/pages.ts';
import { filesIn, readFile } from '../../helpers/repository/source-files.ts';
import { PicketEnsemble, REPO_DIR } from '../../helpers/servers/picket.ts';
import { Program, run } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const TSC = path.join(REPO_DIR, 'node_modules/typescript/lib/tsc.js');
const INSTALL = ['install', '--offline', '--no-audit', '--no-fund', '--no-update-notifier'];
const STRICT = { strict: true, module: 'nodenext', target: 'es2023', skipLibCheck: false };
const EXAMPLES = 'docs/examples/node';
const PROGRAMS = ['README.md', 'docs/use/library.md'].flatMap((page) =>
  programsOf(readFile(page), 'js', 'ts'),
);
/** The folders of `node` that a client needs, and the parts of `core` that only a server does. */
const CLIENT_SOURCE =
  /^node\/(core|client\/(library|session)|common\/(names|jute|formats|tls\/(explain|names|der)))/;
const SERVER_SOURCE = /zab|data-tree|prepare|\btable/;
/** A client parses the config znode with the same functions as a server. */
const CONFIG_PARSER =
  /zab\/(?:membership\/(?:server-line|client-address|configuration)|voter-list)\.ts$/;
const LOGIN_FILE_READER = /^node\/common\/config\/(local-names|secret-\w+|text-file)\.ts$/;

describe('the library in an empty project', { timeout: 600_000 }, () => {
  const project = tempDir();
  const installed = path.join(project, 'node_modules/picket-zk');
  let ensemble: PicketEnsemble;
  let broker: TestBroker;

  function write(name: string, text: string): string {
    fs.writeFileSync(path.join(project, name), text);
    return name;
  }

  function node(...args: string[]): Program {
    const env = { PICKET_SERVER: ensemble.connectString, NODE_TEST_CONTEXT: '' };
    return new Program(process.execPath, args, { cwd: project, env });
  }

  function save({ place, text }: Block, extension: string): string {
    const program = text.replace(/'127\.0\.0\.1:2181[^']*'/, `'${ensemble.connectString}'`);
    assert.doesNotMatch(program, /:2181\b/);
    return write(`${place.replace(/\W/g, '-')}.${extension}`, program);
  }

  function subscriberProgram(): string {
    const [block] = programsOf(readFile('docs/use/mqtt.md'), 'js')[0] ?? assert.fail();
    return withBroker(block.text);
  }

  function withBroker(example: string): string {
    const text = example.replace('mqtt://board1.local:1883', broker.url);
    assert.doesNotMatch(text, /:1883\b/);
    return text;
  }

  async function compile(files: readonly string[], options: object): Promise<void> {
    write('tsconfig.json', JSON.stringify({ files, compilerOptions: { ...STRICT, ...options } }));
    await node(TSC, '--outDir', 'compiled').awaitSuccess();
  }

  before(async () => {
    const pack = ['pack', '--ignore-scripts', '--pack-destination', project];
    await run('npm', pack, { cwd: REPO_DIR });
    const [tarball] = fs.readdirSync(project);
    write('package.json', '{}');
    await run('npm', [...INSTALL, `./${tarball}`], { cwd: project });
    // Only the programs in this folder find MQTT.js.
    const mqtt = path.join(project, 'subscriber/node_modules/mqtt');
    fs.mkdirSync(path.dirname(mqtt), { recursive: true });
    fs.symlinkSync(path.join(REPO_DIR, 'node_modules/mqtt'), mqtt, 'junction');
    broker = await TestBroker.start();
    const setup = blocksOf(readPage('docs/use/mqtt.md#turning-the-bridge-on'));
    const passwordFile = path.join(project, write('mqtt-password', 'PASSWORD\n'));
    const config = [withBroker(settingsOf(setup)).replace('File=-', `File=${passwordFile}`)];
    ensemble = await PicketEnsemble.start(1, { tickTimeMs: 2000, config });
  });
  after(async () => {
    await ensemble?.stop();
    await broker?.stop();
  });

  test('is one copy for import and require, and exports nothing else', async () => {
    const program = `
      const assert = require('node:assert/strict');
      const library = require('picket-zk');
      const testing = require('picket-zk/testing');
      const names = ['PicketError', 'bytes', 'connect', 'isError', 'json', 'text'];
      assert.deepEqual(Object.keys(library), names);
      assert.deepEqual(Object.keys(testing), ['startEnsemble']);
      assert.deepEqual(Object.keys(require('picket-zk/mqtt')), ['followTree']);
      assert.equal(require('picket-zk/package.json').name, 'picket-zk');
      assert.throws(() => require('picket-zk/dist/node/cli/main.js'), /not defined by "exports"/);
      (async () => {
        assert.equal((await import('picket-zk')).connect, library.connect);
        await assert.rejects(testing.startEnsemble({ servers: 0 }), library.PicketError);
        console.log('same');
      })();`;
    assert.equal(await node(write('both.cjs', program)).awaitSuccess(), 'same\n');
  });

  test('works where require cannot load an ES module, as in Jest', async () => {
    const program = `
      const { isError } = require('picket-zk');
      (async () => {
        const ensemble = await require('picket-zk/testing').startEnsemble({ servers: 1 });
        const zk = await ensemble.connect();
        console.log(await zk.set('/none', '').catch(isError));
        await ensemble.close();
      })();`;
    const args = ['--no-experimental-require-module', write('plain.cjs', program)];
    assert.equal(await node(...args).awaitSuccess(), 'true\n');
  });

  test('contains no server code and no other package', () => {
    const bundle = fs.readFileSync(path.join(installed, 'dist/node/exports/index.js'), 'utf8');
    const sources: string[] = bundle.match(/(?<=^\/\/ )\S+\.[cm]?[jt]s$/gm) ?? [];
    assert.ok(sources.includes('node/client/library/client.ts'));
    const others = sources.filter((it) => !CLIENT_SOURCE.test(it) || SERVER_SOURCE.test(it));
    assert.deepEqual(
      others.filter((it) => !CONFIG_PARSER.test(it) && !LOGIN_FILE_READER.test(it)),
      [],
    );
    assert.doesNotMatch(bundle, /^import .* from "(?!node:)|\bimport\(/m);
  });

  test('has declarations that need no other types, in both module formats', async () => {
    const program = `
      import { connect, isError, json } from 'picket-zk';
      import { startEnsemble, type TestEnsemble } from 'picket-zk/testing';
      import { type Change, followTree } from 'picket-zk/mqtt';
      // @ts-expect-error Internal helpers are not exported.
      import { withOutcome } from 'picket-zk';
      export async function use(error: unknown): Promise<number | undefined> {
        await using ensemble: TestEnsemble = await startEnsemble();
        await using zk = await connect(ensemble.connectString);
        // @ts-expect-error The codec determines the type of the value.
        await zk.node('/a', json(Number)).set('text');
        // @ts-expect-error isError narrows the code.
        if (isError(error, 'NoNode') && error.code === 'NoAuth') return 0;
        return (await zk.node('/a', json(Number)).get())?.value;
      }`;
    const files = [write('types.mts', program), write('types.cts', program)];
    await compile(files, { types: [], module: 'node16' });
  });

  test('compiles the guide and the examples as strict TypeScript', async () => {
    const examples = filesIn(EXAMPLES, '.mjs').map(({ name, text }) =>
      write(`${path.basename(name, '.mjs')}.mts`, text),
    );
    assert.equal(examples.length, 3);
    assert.ok(PROGRAMS.length > 5);
    const subscriber = write('subscriber/manual.mts', subscriberProgram());
    await compile([...PROGRAMS.map(([block]) => save(block, 'mts')), ...examples, subscriber], {
      lib: ['es2023'],
      types: ['node'],
      typeRoots: [path.join(REPO_DIR, 'node_modules/@types')],
      skipLibCheck: true,
    });
  });

  for (const [block, printed] of PROGRAMS) {
    if (block.note.startsWith('not run')) continue;
    test(`runs ${block.place}`, async () => {
      const file = save(block, 'mjs');
      const output = await node(block.language === 'ts' ? `compiled/${file}` : file).awaitSuccess();
      if (printed !== undefined) assert.match(output, patternOf(printed.text));
      else assert.match(output, /^Locked, with fencing token \d+$|\bpass 1$/m);
    });
  }

  test("the guide's watch loop keeps the last good value", async (t) => {
    const page = readPage('docs/use/library.md#configuration');
    const [block, printed] = programsOf(page, 'js')[0] ?? assert.fail();
    const zk = await connect(ensemble.connectString);
    t.after(() => zk.close());
    const setting = zk.node('/settings/speed');
    await setting.set('1,5');
    const program = node(save(block, 'mjs'));
    t.after(() => program.stop());
    await program.waitFor(/^keeping speed 1: .*\n/m);
    for (const value of ['2', '"fast"', '3', 'fast', '', '4']) {
      await setting.set(value);
      await program.waitFor(/^\d$/.test(value) ? /^speed \d\n/m : /^keeping speed [23]: .*\n/m);
    }
    assert.match(program.output, patternOf(printed?.text ?? 'no output'));
    await zk.delete(setting.path);
    await program.waitFor(/^speed 4\n/m);
  });

  test("runs the manual's MQTT subscriber, and one in CommonJS that throws", async (t) => {
    const zk = await connect(ensemble.connectString);
    t.after(() => zk.close());
    await zk.node('/home').set('');
    const program = `
      const client = require('mqtt').connect('${broker.url}');
      process.on('uncaughtException', (error) => console.log(error.message));
      require('picket-zk/mqtt').followTree(client, {
        onState() { throw new Error('thrown'); },
        onChange: () => client.end(),
      });`;
    const manual = node(write('subscriber/manual.mjs', subscriberProgram()));
    const plain = node('--no-experimental-require-module', write('subscriber/plain.cjs', program));
    t.after(() => Promise.all([manual.stop(), plain.stop()]));
    await Promise.all([manual.waitFor(/^created \/home $/m), plain.waitFor(/^thrown$/m)]);
    await zk.node('/home/lamp').set('on');
    await manual.waitFor(/^created \/home\/lamp on$/m);
    await plain.awaitSuccess();
  });

  const example = (name: string, ...args: string[]): Program =>
    node(path.join(installed, EXAMPLES, `${name}.mjs`), ...args);

  test('counter.mjs loses no increment', async () => {
    const outputs = await Promise.all([1, 2].map(() => example('counter').awaitSuccess()));
    const counts = outputs.join('').match(/(?<=^counted )\d+/gm) ?? [];
    assert.deepEqual(
      counts.map(Number).sort((a, b) => a - b),
      Array.from({ length: 40 }, (_, i) => i + 1),
    );
  });

  test('scheduler.mjs follows its configuration, and fails over', async (t) => {
    const zk = await connect(ensemble.connectString);
    t.after(() => zk.close());
    const first = example('scheduler');
    t.after(() => first.stop());
    await first.waitFor(/running: water the plants/);
    const second = example('scheduler');
    t.after(() => second.stop());
    await second.waitFor(/standing by/);
    await zk.node('/examples/job').set('feed the cat');
    await first.waitFor(/running: feed the cat/);
    assert.doesNotMatch(second.output, /running/);
    assert.equal((await first.stop('SIGINT')).code, 0, first.output);
    await second.waitFor(/running: feed the cat/);
  });

  test('greeter.mjs calls each registered server in turn', async (t) => {
    const [ann, bob] = [example('greeter', 'ann'), example('greeter', 'bob')];
    t.after(() => Promise.all([ann.stop(), bob.stop()]));
    await Promise.all([ann, bob].map((it) => it.waitFor(/is registered/)));
    const callAll = async () => (await example('greeter').awaitSuccess()).match(/\w+$/gm)?.sort();
    assert.deepEqual(await callAll(), ['ann', 'ann', 'bob', 'bob']);
    assert.equal((await ann.stop('SIGINT')).code, 0, ann.output);
    assert.deepEqual(await callAll(), ['bob', 'bob', 'bob', 'bob']);
  });
});
