/**
 * The Rust, asyncio and Go clients through stalled disks and a failover. Each program creates the
 * ephemeral PATH/alive and prints `READY`. For each line of input, it creates a sequential znode,
 * reads PATH/a, PATH/b and PATH/c, and prints `ROUND` with the four answers. Their examples in
 * the manual run too.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { type Client, connect } from '../../../node/client/library/index.ts';
import { fourLetter, serverReport } from '../../helpers/admin/four-letter.ts';
import { interopTest, PROGRAMS_DIR } from '../../helpers/interop/harness.ts';
import { AIOZK, GO_ROUNDS, PYTHON, RUST_ROUNDS } from '../../helpers/interop/software.ts';
import { blocksOf, patternOf, readPage } from '../../helpers/repository/pages.ts';
import { awaitLeader, connectStringOf, type Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { LOAD_TIMEOUT_MS } from './load.ts';
import { withStallingEnsemble } from './stalling-ensemble.ts';

type Launch = (args: readonly string[]) => Program;

const CLIENTS: Readonly<Record<string, Launch>> = {
  'the crate zookeeper': (args) => new Program(path.join(RUST_ROUNDS.dir, 'bin/rounds'), args),
  aiozk: (args) =>
    new Program(PYTHON, ['-uB', path.join(PROGRAMS_DIR, 'aiozk_rounds.py'), ...args], {
      env: { PYTHONPATH: AIOZK.dir },
    }),
  'go-zookeeper': (args) => new Program(path.join(GO_ROUNDS.dir, 'bin/rounds'), args),
};

const SESSION_MS = 10_000;
/** Within every client's read timeout, and beyond the session timeout. */
const STALLS_MS = [4000, 12_000];
const FAILOVER_SESSION_MS = 20_000;
/**
 * aiozk notices a closed connection only a session timeout after its last reply. The new leader
 * grants as much from its start, so delaying that start is the client's only margin.
 */
const ELECTION_MS = 3000;
/** aiozk and go-zookeeper pick a server at random. */
const STARTS_MAX = 50;

/** Each builds offline, with the manifest and the cached dependencies of its `rounds`. */
const EXAMPLES = [
  { page: 'docs/use/clients.md#asyncio-with-aiozk', file: 'main.py', script: `${PYTHON} main.py` },
  {
    page: 'docs/use/clients.md#go',
    file: 'main.go',
    script: 'cp "$0/go/go.mod" .; go run -mod=mod .',
  },
  {
    page: 'docs/use/clients.md#rust',
    file: 'src/main.rs',
    script: 'cp "$0/rust/Cargo.toml" .; cargo run --offline --quiet',
  },
];
const BUILD_TIMEOUT_MS = 300_000;

/** A running program, and the znodes below its path. */
class Rounds {
  private readonly program: Program;
  private readonly ensemble: Ensemble;
  private readonly base: string;
  private readonly session: string;
  private readonly jobs: string[] = [];

  static async start(launch: Launch, ensemble: Ensemble, hosts: string, sessionMs: number) {
    return await inspect(ensemble, async (zk) => {
      const { path: base } = await zk.create('/rounds-', '', { sequential: true });
      for (const name of ['a', 'b', 'c']) await zk.create(`${base}/${name}`, `data-${name}`);
      const program = launch([hosts, base, String(sessionMs)]);
      await program.waitFor(/^READY\n/m, LOAD_TIMEOUT_MS);
      await zk.sync();
      const session = (await zk.stat(`${base}/alive`))?.ephemeralOwner;
      assert.ok(session);
      return new Rounds(program, ensemble, base, session);
    });
  }

  private constructor(program: Program, ensemble: Ensemble, base: string, session: string) {
    this.program = program;
    this.ensemble = ensemble;
    this.base = base;
    this.session = session;
  }

  /** Waits until the session is connected; `client` is the address of its socket. */
  connection(): Promise<{ sid: number; client: string }> {
    const line = new RegExp(`^ (/[\\d.:]+).*sid=${this.session},`, 'm');
    return until(`a connection of ${this.session}`, LOAD_TIMEOUT_MS, async () => {
      for (const { sid, clientPort } of this.ensemble.servers) {
        const client = line.exec(await fourLetter(clientPort, 'cons'))?.[1];
        if (client !== undefined) return { sid, client };
      }
      return undefined;
    });
  }

  /** Begins a round while the disks stall, and waits until the server has its write. */
  async beginStalled(): Promise<void> {
    const { clientPort } = this.ensemble.server((await this.connection()).sid);
    this.program.write('\n');
    await until('the write to be outstanding', LOAD_TIMEOUT_MS, async () => {
      return ((await serverReport(clientPort))?.outstanding ?? 0) > 0;
    });
  }

  /** The answers are right, each round has created one znode, and the session is the first. */
  async finish(): Promise<void> {
    const { base, program } = this;
    const [, round = ''] = await program.waitFor(/^ROUND (.*)\n/m, LOAD_TIMEOUT_MS);
    const answers = new RegExp(`^${base}/(job-\\d+) data-a data-b data-c$`).exec(round);
    assert.ok(answers, `wrong answers:\n${program.output}`);
    this.jobs.push(answers[1] ?? '');
    await inspect(this.ensemble, async (zk) => {
      await zk.sync();
      const jobs = (await zk.children(base)).filter((name) => name.startsWith('job-'));
      assert.deepEqual(jobs, this.jobs);
      assert.equal((await zk.stat(`${base}/alive`))?.ephemeralOwner, this.session);
    });
  }

  async run(): Promise<void> {
    this.program.write('\n');
    await this.finish();
  }
}

for (const [name, launch] of Object.entries(CLIENTS)) {
  interopTest(`${name} gets the right answers while the disks stall`, ['otherClients'], () =>
    withStallingEnsemble([], async (ensemble, stall) => {
      const rounds = await Rounds.start(launch, ensemble, ensemble.connectString, SESSION_MS);
      const connection = await rounds.connection();
      for (const stallMs of STALLS_MS) {
        await stall(stallMs, () => rounds.beginStalled());
        await rounds.finish();
        assert.deepEqual(await rounds.connection(), connection);
      }
      await rounds.run();
    }),
  );

  const config = [
    `maxSessionTimeout=${FAILOVER_SESSION_MS}`,
    `picket.clients.electionPatienceMs=${FAILOVER_SESSION_MS}`,
  ];
  interopTest(`${name} outlives the leader, on it and on a follower`, ['otherClients'], () =>
    withStallingEnsemble(config, async (ensemble, stall) => {
      const leader = await awaitLeader(ensemble);
      const followers = ensemble.servers.map(({ sid }) => sid).filter((sid) => sid !== leader);
      const onLeader = await startOn(launch, ensemble, [leader, ...followers]);
      const onFollower = await startOn(launch, ensemble, followers.slice(0, 1));
      const connection = await onFollower.connection();
      await onLeader.run();
      await stall(ELECTION_MS, async () => {
        await onFollower.beginStalled();
        await ensemble.kill(leader);
      });
      await onFollower.finish();
      assert.deepEqual(await onFollower.connection(), connection);
      await onLeader.connection();
      await onLeader.run();
      await onFollower.run();
    }),
  );
}

interopTest(
  "the manual's examples run as printed",
  ['otherClients'],
  async (t) => {
    const ensemble = await PicketEnsemble.start(1);
    t.after(() => ensemble.stop());
    for (const { page, file, script } of EXAMPLES) {
      const blocks = blocksOf(readPage(page)).map(({ text }) => text);
      const cwd = tempDir();
      fs.mkdirSync(path.join(cwd, 'src'));
      fs.writeFileSync(
        path.join(cwd, file),
        blocks[0]?.replace('127.0.0.1:2181', ensemble.connectString) ?? '',
      );
      const env = { PYTHONPATH: AIOZK.dir, GOPROXY: 'off', GOSUMDB: 'off' };
      const program = new Program('sh', ['-ec', script, PROGRAMS_DIR], { cwd, env });
      assert.match(
        await program.awaitSuccess(BUILD_TIMEOUT_MS),
        patternOf(blocks.at(-1) ?? 'no output'),
      );
    }
  },
  2 * BUILD_TIMEOUT_MS,
);

/** Starts a program that knows the servers `sids`, and is connected to the first. */
async function startOn(launch: Launch, ensemble: Ensemble, sids: number[]): Promise<Rounds> {
  const hosts = connectStringOf(ensemble, sids);
  for (let starts = 0; starts < STARTS_MAX; starts += 1) {
    const rounds = await Rounds.start(launch, ensemble, hosts, FAILOVER_SESSION_MS);
    if ((await rounds.connection()).sid === sids[0]) return rounds;
  }
  assert.fail(`no client chose server ${sids[0]}`);
}

/** A short session, so that its own writes never count as outstanding during a fault. */
async function inspect<T>(ensemble: Ensemble, body: (zk: Client) => Promise<T>): Promise<T> {
  const zk = await connect(ensemble.connectString, { timeoutMs: LOAD_TIMEOUT_MS });
  try {
    return await body(zk);
  } finally {
    await zk.close();
  }
}
