/** What `picket dump` and `picket apply` do on Picket and on ZooKeeper alike. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { after, before, it } from 'node:test';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { aclText, parseAcl } from '../../../node/common/formats/acl-text.ts';
import { shellQuote } from '../../../node/common/formats/shell-quote.ts';
import { Prng } from '../../../node/core/prng.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { isInstalled } from '../../../node/tools/lab/boards/commands.ts';
import { digestUser } from '../../../node/tools/lab/clients/identity.ts';
import { connectClient, readTree } from '../clients/client-tree.ts';
import { seedOfCommit } from '../runner/seeds.ts';
import { type Ensemble, hostPort } from '../servers/ensemble.ts';
import { Program } from '../system/processes.ts';
import { tempDir } from '../system/temp-dir.ts';
import { randomSubtree, SAVED_FORMS } from '../tree/random-subtree.ts';
import { MAIN, runPicket } from './run-picket.ts';

export const ANA = `digest:${digestUser('ana:secret')}`;
export const NEEDS_TERMINAL = { skip: !isInstalled('script') && 'needs script, for a terminal' };

/** One server for the tests of a `describe`. Its `client` is logged in as ana. */
export class DumpBench {
  ensemble!: Ensemble;
  client!: ZooKeeperClient;
  private readonly dir = tempDir();
  readonly asAna = ['--login-file', this.save('ana:secret', 'login')];

  constructor(start: () => Promise<Ensemble>) {
    before(async () => {
      this.ensemble = await start();
      this.client = await connectClient(this.ensemble, [1]);
      await this.client.addAuth('digest', 'ana:secret');
    });
    after(async () => {
      await this.client.close();
      await this.ensemble.stop();
    });
  }

  get server(): string {
    return hostPort(this.ensemble.server(1));
  }

  save(content: string | Buffer, name = 'dump.yaml'): string {
    fs.writeFileSync(path.join(this.dir, name), content, { mode: 0o600 });
    return path.join(this.dir, name);
  }

  /** Asserts the exit code. */
  async run(exitCode: number, command: string, ...args: string[]) {
    const result = await runPicket([command, '--server', this.server, ...args]);
    assert.equal(result.code, exitCode, result.output);
    return result;
  }

  async dump(...args: string[]): Promise<string> {
    return (await this.run(ExitCode.ok, 'dump', ...args)).stdout;
  }

  async apply(exitCode: number, root: string, content: string | Buffer, ...flags: string[]) {
    return (await this.run(exitCode, 'apply', root, this.save(content), ...flags)).output;
  }

  startOnTerminal(...args: string[]): Program {
    const words = [process.execPath, MAIN, ...args, '--server', this.server];
    return new Program('script', ['-qec', words.map(shellQuote).join(' '), '/dev/null']);
  }

  create(znode: string, data = '', acl = 'world:anyone:cdrwa'): Promise<string> {
    return this.client.create(znode, data, { acl: parseAcl(acl, assert.fail) ?? [] });
  }

  async aclOf(znode: string): Promise<string> {
    return aclText((await this.client.getAcl(znode)).acl);
  }

  /** The data by relative path. */
  async read(root: string) {
    const znodes = [...(await readTree(this.client, root)).values()];
    return new Map(znodes.map((znode) => [znode.path.slice(root.length + 1), znode.data]));
  }
}

export function addDumpScenarios(bench: DumpBench): void {
  const seed = Number(seedOfCommit());
  it(`copies any subtree into a new chroot, and dumps the same (seed ${seed})`, async () => {
    const prng = new Prng(seed);
    const znodes = randomSubtree(prng, 400);
    await Promise.all(
      [...znodes].map(([at, data]) => bench.client.create(at ? `/any/${at}` : '/any', data)),
    );
    const text = await bench.dump('/any');
    const chroot = ['--server', `${bench.server}/new/chroot`];
    const saved = prng.pick(Object.values(SAVED_FORMS))(text);
    assert.match(await bench.apply(0, '/copy', saved, '--yes', ...chroot), /is one transaction/);
    assert.deepEqual(await bench.read('/new/chroot/copy'), znodes);
    assert.equal(await bench.dump('/copy', ...chroot), text);
  });

  it("gives a new znode its parent's ACL, in one transaction", async () => {
    const acl = `${ANA}:cdrw,ip:10.0.0.1:r`;
    await bench.create('/private', '', acl);
    await bench.apply(0, '/private/app', 'a/b: 1\n', '--yes', ...bench.asAna);
    const tree = [...(await readTree(bench.client, '/private/app')).values()];
    assert.equal(new Set(tree.map((znode) => znode.czxid)).size, 1);
    for (const znode of tree) assert.equal(aclText(znode.acl), 'digest:ana:x:cdrw,ip:10.0.0.1:r');
    assert.equal(`${tree.at(-1)?.data}`, '1');
  });

  it('copies and changes ACLs if the dump has them', async () => {
    await bench.create('/acls', 'top');
    await bench.create('/acls/key', 'secret', `${ANA}:cdrwa`);
    await bench.client.setAcl('/acls', parseAcl('world:anyone:r', assert.fail) ?? []);
    const text = await bench.dump('/acls', '--acls', ...bench.asAna);
    await bench.create('/acls2');
    const output = await bench.apply(0, '/acls2', text, '--yes');
    assert.match(output, /takes 3 transactions/);
    assert.ok(text.includes(ANA) && !output.includes(ANA));
    assert.equal(await bench.dump('/acls2', '--acls', ...bench.asAna), text);
  });

  it('deletes on request, but no ephemeral znode or its parents', async () => {
    for (const at of ['', '/old', '/old/x', '/locks', '/locks/a']) await bench.create(`/del${at}`);
    await bench.client.create('/del/locks/a/held', '', { flags: CreateMode.ephemeral });
    await bench.apply(0, '/del', 'new: 1\n', '--yes', '--delete');
    const paths = [...(await bench.read('/del')).keys()].sort();
    assert.deepEqual(paths, ['', 'locks', 'locks/a', 'locks/a/held', 'new']);
  });

  it('changes nothing if a znode has changed after the preview', NEEDS_TERMINAL, async () => {
    for (const at of ['', '/a', '/b']) await bench.create(`/race${at}`, 'old');
    const apply = bench.startOnTerminal('apply', '/race', bench.save('a: new\nb: new\nc: new\n'));
    await apply.waitFor(/change +\/race\/b +"old" -> "new"[\s\S]*\[y\/N\]/);
    // It has the version of the preview again.
    await bench.client.delete('/race/b');
    await bench.create('/race/b', 'later');
    apply.write('y\n');
    const { code, output } = await apply.awaitExit(60_000);
    assert.equal(code, ExitCode.conflict, output);
    assert.match(output, /nothing was changed: \/race\/b has changed since the preview/);
    assert.equal([...(await bench.read('/race'))].sort().join(' '), ',old a,old b,later');
  });
}
