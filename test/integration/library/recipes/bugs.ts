/**
 * `npm run suite -- recipe-bugs [BUG...]`: seeds bugs in the library. Under the given fault, each
 * of a bug's checkers must report a violation.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { build, type Plugin } from 'esbuild';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { applyPatch } from '../../../sim/bugs/mutant.ts';
import { FAULTS, type FaultName } from './faults.ts';
import { LOCKS, SESSION_TIMEOUT_MS } from './history.ts';
import { type ServerKind, startSite, Trial } from './trial.ts';

/** The file below node/library, a text that occurs once in its source, and the replacement. */
type Patch = readonly [file: string, from: string, to: string];

interface RecipeBug {
  readonly name: string;
  readonly patches: readonly Patch[];
  readonly checkers: readonly string[];
}

/** The bugs of one run do not affect each other's checkers. */
interface Run {
  readonly fault: FaultName;
  readonly servers: ServerKind;
  readonly bugs: readonly RecipeBug[];
}

const forEachLock = (checker: string): string[] => LOCKS.map((lock) => `${lock} ${checker}`);
const bug = (name: string, checkers: string[], ...patches: Patch[]): RecipeBug => ({
  name,
  checkers,
  patches,
});

const RUNS: readonly Run[] = [
  {
    fault: 'an expired session',
    servers: 'picket',
    bugs: [
      bug(
        'lease-never-ends',
        forEachLock('signal'),
        ['lease', 'if (this.remainingMs > 0) return;', 'return;'],
        ['session', 'expiresWithoutContact: true,', ''],
      ),
      bug('token-is-the-version', forEachLock('token'), [
        'recipes/held-lock',
        'znode.stat.czxid',
        'znode.stat.version',
      ]),
      bug(
        'update-ignores-the-version',
        ['update'],
        ['recipes/typed-node', 'old.stat.version', '-1'],
        [
          'recipes/typed-node',
          'latest?.mzxid !== old.stat.mzxid',
          'latest?.czxid !== old.stat.czxid',
        ],
      ),
      bug(
        'cache-is-not-compared-again',
        ['view of cache'],
        ['recipes/cache', 'of [path, ...known]', 'of this.loading ? [path] : []'],
      ),
      bug(
        'registration-is-not-restored',
        ['group lacks', 'discovery lacks'],
        ['recipes/registration', 'onEvent: () => registration.restore(),', 'onEvent() {},'],
      ),
    ],
  },
  {
    fault: 'an outage that the session survives',
    servers: 'picket',
    bugs: [
      bug(
        'lost-term-is-kept',
        ['election orphan'],
        ['client', 'lock.releaseWhenInDoubt()', 'lock'],
      ),
      bug('ancestors-are-containers', ['ancestor'], ['parents', 'containerAncestors ?', 'true ?']),
      bug('readers-are-not-checked', ['secret'], ['readers', 'other === undefined', 'true']),
      bug(
        'update-trusts-the-version',
        ['recreation'],
        ['recipes/typed-node', 'latest?.mzxid !== old.stat.mzxid', 'false'],
        ['recipes/typed-node', 'stat.czxid === old.stat.czxid', 'true'],
      ),
      bug(
        'cache-applies-each-read',
        ['transaction'],
        ['recipes/cache', 'await Promise.resolve();', ''],
        ['recipes/cache', 'this.staged.set(path, znode);', 'this.store(path, znode);'],
      ),
    ],
  },
  {
    fault: 'a paused client',
    servers: 'picket',
    bugs: [
      bug('is-held-is-always-true', forEachLock('exclusion'), [
        'recipes/held-lock',
        'return this.loss === undefined;',
        'return true;',
      ]),
      bug('guard-checks-nothing', forEachLock('fencing'), [
        'transaction',
        'this.check(lock.path);',
        "this.check('/');",
      ]),
      bug(
        'watches-are-not-restored',
        ['group', 'discovery', 'value watch', 'leader watch'].map((it) => `view of ${it}`),
        ['watches', "connection.state === 'closed' ||", 'true ||'],
      ),
    ],
  },
  {
    fault: 'lost replies',
    servers: 'picket',
    bugs: [
      bug('lost-create-is-repeated', forEachLock('orphan'), [
        'create',
        'if (found !== null) return found;',
        '',
      ]),
      bug(
        'update-repeats-a-lost-write',
        ['update'],
        [
          'recipes/typed-node',
          "'BadVersion', 'NoNode',",
          "'ConnectionLoss', 'BadVersion', 'NoNode',",
        ],
      ),
      bug(
        'lost-delete-is-forgotten',
        ['group has extra', 'discovery has extra'],
        [
          'recipes/registration',
          'client.delete(path).catch(nullIfMissing)',
          'client.delete(path).catch(() => {})',
        ],
      ),
    ],
  },
  {
    fault: 'cut connections',
    servers: 'picket',
    bugs: [
      bug(
        'reader-passes-writer',
        ['write exclusion'],
        ['recipes/locks', 'READER.test(name) && READER.test(ownName)', 'READER.test(ownName)'],
      ),
      bug(
        'one-permit-too-many',
        ['semaphore exclusion'],
        ['recipes/locks', 'position < options.permits', 'position <= options.permits'],
      ),
    ],
  },
  {
    fault: 'a deposed leader',
    servers: 'apache',
    bugs: [
      bug('any-sync-is-trusted', forEachLock('signal'), [
        'lease',
        'this.client.syncWithQuorum()',
        "this.client.sync('/')",
      ]),
    ],
  },
];

const { PICKET_SEED = '1' } = process.env;
const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-recipe-bugs-'));
process.once('exit', () => fs.rmSync(scratch, { recursive: true, force: true }));

const known = RUNS.flatMap(({ bugs }) => bugs.map(({ name }) => name));
const names = process.argv.length > 2 ? process.argv.slice(2) : known;
for (const name of names) assert.ok(known.includes(name), `the bugs are ${known.join(', ')}`);
for (const run of RUNS) {
  const bugs = run.bugs.filter(({ name }) => names.includes(name));
  const violations = bugs.length === 0 ? [] : await runWith({ ...run, bugs });
  for (const { name, checkers } of bugs) {
    const missed = checkers.filter((it) => !violations.some((line) => line.startsWith(it)));
    if (missed.length === 0) {
      process.stdout.write(`${name}: found by ${checkers.join(', ')}\n`);
    } else {
      const lines = violations.slice(0, 20).map((line) => `    ${line.slice(0, 120)}\n`);
      process.stdout.write(`${name}: NOT FOUND by ${missed.join(', ')}\n${lines.join('')}`);
      process.exitCode = 1;
    }
  }
}

async function runWith({ fault, servers, bugs }: Run): Promise<string[]> {
  const program = path.join(scratch, 'worker.mjs');
  await build({
    entryPoints: [path.join(REPO_DIR, 'test/integration/library/recipes/worker.ts')],
    outfile: program,
    bundle: true,
    platform: 'node',
    format: 'esm',
    logLevel: 'error',
    plugins: [patcher(bugs)],
  });
  const site = await startSite(servers, fault === 'a deposed leader' ? 3 : 1);
  let trial: Trial | undefined;
  try {
    const options = { program, seed: Number(PICKET_SEED), waitMs: 15 * SESSION_TIMEOUT_MS };
    trial = await Trial.start(site, options);
    return await trial.run(FAULTS[fault]);
  } finally {
    trial?.stop();
    await site.stop();
  }
}

function patcher(bugs: readonly RecipeBug[]): Plugin {
  const load = (source: string): string => {
    let text = fs.readFileSync(source, 'utf8');
    for (const { name, patches } of bugs) {
      for (const [file, from, to] of patches) {
        if (source.endsWith(`/library/${file}.ts`))
          text = applyPatch(name, { file, from, to }, text);
      }
    }
    return text;
  };
  return {
    name: 'seeded-bugs',
    setup({ onLoad }) {
      onLoad({ filter: /\/node\/library\// }, (it) => ({ contents: load(it.path), loader: 'ts' }));
    },
  };
}
