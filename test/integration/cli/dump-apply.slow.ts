/** `picket dump` and `picket apply` with a running server. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { ClientLink } from '../../helpers/clients/client-link.ts';
import {
  ANA,
  addDumpScenarios,
  DumpBench,
  NEEDS_TERMINAL,
} from '../../helpers/commands/dump-scenarios.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';

describe('dump and apply', () => {
  const bench = new DumpBench(() => PicketEnsemble.start(1));

  it('leaves /zookeeper alone', async () => {
    await bench.create('/stale');
    assert.equal(await bench.dump('/'), '.: ""\nstale: ""\n');
    const args = ['apply', '/', '-', '--delete', '--yes', '--server', bench.server];
    const { code, output } = await runPicket(args, { input: '.: ""\n' });
    assert.equal(code, ExitCode.ok, output);
    assert.deepEqual(await bench.client.getChildren('/'), ['zookeeper']);
  });

  addDumpScenarios(bench);

  it('shows the differences, escaped, and writes only when confirmed', async () => {
    await bench.create('/show', 'a\nb\nc\n');
    await bench.create('/show/extra');
    const text = '.: |\n  A\n  b\n  C\nbell: "\\a\\u202e"\n';
    assert.equal(
      (await bench.apply(ExitCode.differs, '/show', text, '--exit-code', '--yes')).split('\n\n')[1],
      '  change  /show       "a\\nb\\nc\\n" -> "A\\nb\\nC\\n"\n' +
        '    - a\n    + A\n    - c\n    + C\n' +
        '  create  /show/bell  "\\u0007\\u202e"',
    );
    await bench.apply(ExitCode.ok, '/show', text, '--dry-run', '--yes');
    assert.match(await bench.apply(ExitCode.invalidInvocation, '/show', text), /pass --yes/);
    assert.equal(await bench.client.exists('/show/bell'), null);
    assert.equal(
      await bench.apply(ExitCode.ok, '/show', '.: |\n  a\n  b\n  c\n', '--exit-code'),
      'Nothing to change.\nNot in the file, and kept without --delete: /show/extra\n',
    );
  });

  it('names a file that it cannot read', async () => {
    const { stderr } = await bench.run(ExitCode.invalidInvocation, 'apply', '/a', 'none.yaml');
    assert.equal(stderr, 'picket apply: none.yaml does not exist\n');
  });

  it('marks what it cannot read, and never deletes that', async () => {
    await bench.create('/part');
    await bench.create('/part/shut', 'secret', `${ANA}:cdrwa`);
    const { stdout, stderr } = await bench.run(ExitCode.denied, 'dump', '/part');
    assert.equal(stdout, '.: ""\nshut: !skip # could not be read\n');
    assert.match(stderr, /incomplete: an ACL does not allow reading \/part\/shut/);
    await bench.apply(ExitCode.denied, '/part', '.: new\n', '--delete', '--yes');
    await bench.apply(ExitCode.ok, '/part', stdout, '--delete', '--yes', ...bench.asAna);
    assert.equal([...(await bench.read('/part'))].join(' '), ', shut,secret');
  });

  it('never writes a hidden hash, and lets the leader inherit one', async () => {
    const acl = `world:anyone:cr,${ANA}:cdrwa`;
    await bench.create('/masked', '', acl);
    const { stdout } = await bench.run(ExitCode.denied, 'dump', '/masked', '--acls');
    assert.match(await bench.apply(2, '/masked2', stdout, '--yes'), /line 1: .* has x for a pass/);
    await bench.apply(ExitCode.ok, '/masked', `${stdout}a/b: 1\n`, '--yes');
    assert.equal(await bench.aclOf('/masked/a/b'), acl);
  });

  it('dumps an ephemeral znode on request, and never writes one', async () => {
    await bench.create('/live');
    await bench.client.create('/live/pi1', 'up', { flags: CreateMode.ephemeral });
    assert.equal(await bench.dump('/live'), '.: ""\n');
    const text = await bench.dump('/live', '--ephemerals');
    assert.equal(text, '.: ""\npi1:\n  data: up\n  ephemeral: true\n');
    await bench.apply(ExitCode.ok, '/live2', text, '--yes');
    assert.deepEqual(await bench.client.getChildren('/live2'), []);
    const output = await bench.apply(ExitCode.conflict, '/live', 'a: 1\npi1: down\n', '--yes');
    assert.match(output, /line 2: \/live\/pi1 or its parent is ephemeral/);
  });

  it("reads the web UI's export, and keeps the ACLs that exist", async () => {
    await bench.create('/export');
    const acl = [{ scheme: 'world', id: 'anyone', perms: 1 }];
    const znodes = [
      { path: '', text: 'top', acl },
      { path: 'key', base64: 'AP8=', acl },
    ];
    const output = await bench.apply(0, '/export', JSON.stringify({ znodes }), '--yes');
    assert.match(output, /does not change the ACL of an existing znode: \/export\n/);
    assert.deepEqual((await bench.read('/export')).get('key'), Buffer.of(0, 255));
    const acls = await Promise.all(['/export', '/export/key'].map((at) => bench.aclOf(at)));
    assert.deepEqual(acls, ['world:anyone:cdrwa', 'world:anyone:r']);
  });

  it('neither deletes what an export omits, nor gives auth to a made-up login', async () => {
    await bench.create('/omits');
    await bench.create('/omits/private');
    const acl = [{ scheme: 'auth', id: '', perms: 31 }];
    const text = JSON.stringify({ znodes: ['a', 'a/b'].map((path) => ({ path, text: '', acl })) });
    const deleting = await bench.apply(2, '/omits', text, '--delete', '--yes', ...bench.asAna);
    assert.match(deleting, /Omit --delete/);
    assert.match(await bench.apply(ExitCode.denied, '/omits', text, '--yes'), /needs a login/);
    assert.deepEqual(await bench.client.getChildren('/omits'), ['private']);
    await bench.apply(ExitCode.ok, '/omits', text, '--yes', ...bench.asAna);
  });

  it('announces several transactions, and stops at the first that fails', async () => {
    await bench.create('/big');
    await bench.create('/big/m', 'old', 'world:anyone:r');
    const value = 'x'.repeat(600_000);
    const text = `a: ${value}\nb: ${value}\nm: new\nz: ${value}\n`;
    const output = await bench.apply(ExitCode.outcomeUnknown, '/big', text, '--yes');
    assert.match(output, /takes 3 transactions/);
    assert.match(output, /stopped partway: \/big\/m is protected/);
    assert.deepEqual((await bench.client.getChildren('/big')).sort(), ['a', 'm']);
    assert.match(await bench.apply(2, '/big', `c: 1\nd: ${value}${value}\n`, '--yes'), /line 2/);
  });

  it('does not hand down an ACL that was replaced after the preview', NEEDS_TERMINAL, async () => {
    await bench.create('/closing');
    const apply = bench.startOnTerminal('apply', '/closing', bench.save('key: secret\n'));
    await apply.waitFor(/\[y\/N\]/);
    await bench.client.setAcl('/closing', [{ perms: 31, id: { scheme: 'ip', id: '127.0.0.1' } }]);
    apply.write('y\n');
    assert.equal((await apply.awaitExit(60_000)).code, ExitCode.conflict);
    assert.deepEqual(await bench.client.getChildren('/closing'), []);
  });

  it('does not claim an outcome after a lost reply', async (t) => {
    const link = await ClientLink.open([bench.ensemble.server(1).clientPort]);
    t.after(() => link.close());
    void link.once(OpCode.multi, 'lose-reply');
    const flags = ['--yes', '--server', link.connectString];
    assert.match(await bench.apply(ExitCode.outcomeUnknown, '/lost', '.: 1\n', ...flags), /may/);
  });
});
