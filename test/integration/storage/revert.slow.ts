/** `picket history` and `picket revert` beside a running server. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { after, before, describe, it } from 'node:test';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { aclText, parseAcl } from '../../../node/common/formats/acl-text.ts';
import { shellQuote } from '../../../node/common/formats/shell-quote.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { formatZxid } from '../../../node/core/zxid.ts';
import { listSteps } from '../../../node/server/changes/steps.ts';
import { Writer } from '../../../node/server/changes/writer.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { ReadScope } from '../../../node/storage/history/read-scope.ts';
import { Timeline } from '../../../node/storage/history/timeline.ts';
import { resolvePicketDirectories } from '../../../node/storage/offline/config-directories.ts';
import { planRevert } from '../../../node/tools/cli/history/revert-plan.ts';
import { isInstalled } from '../../../node/tools/lab/boards/commands.ts';
import { digestUser } from '../../../node/tools/lab/clients/identity.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { MAIN, picketOutput, runPicket } from '../../helpers/commands/run-picket.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { RECONFIG_LINES, SUPER_LOGIN } from '../../helpers/servers/reconfigurable.ts';
import { created, deleted, PastBoard, written } from '../../helpers/storage/past-board.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WRITER_HINT = /\nA session's user and address .*\n.*\n/;

const acl = (text: string) => parseAcl(text, assert.fail) ?? [];
const noTerminal = !isInstalled('script') && 'needs script, for a terminal';

describe('beside a running server', () => {
  const dir = tempDir();
  let ensemble: PicketEnsemble;
  let client: ZooKeeperClient;
  let config: string;

  const picket = (...args: string[]) => runPicket([...args, '--config', config]);
  const succeed = async (...args: string[]) =>
    (await picketOutput([...args, '--config', config])).replace(WRITER_HINT, '');
  const textOf = async (znode: string) => `${(await client.getData(znode)).data}`;
  const aclOf = async (znode: string) => aclText((await client.getAcl(znode)).acl);
  const deleteAll = async (znode: string): Promise<void> => {
    await Promise.all((await client.getChildren(znode)).map((it) => deleteAll(`${znode}/${it}`)));
    await client.delete(znode);
  };
  const runPrinted = (label: string, output: string) => {
    const words = new RegExp(`${label}.*: .* (revert .*)`).exec(output)?.[1] ?? assert.fail(output);
    return new Program('bash', ['-c', `"$0" "$1" ${words} --yes`, process.execPath, MAIN]);
  };
  const startOnTerminal = (...args: string[]): Program => {
    const words = [process.execPath, MAIN, ...args, '--config', config];
    return new Program('script', ['-qec', words.map(shellQuote).join(' '), '/dev/null']);
  };

  before(async () => {
    ensemble = await PicketEnsemble.start(1, { config: [...STABLE_LEADER, ...RECONFIG_LINES] });
    config = path.join(ensemble.server(1).dir, 'zoo.cfg');
    fs.writeFileSync(path.join(path.dirname(config), 'super-login'), SUPER_LOGIN, { mode: 0o600 });
    client = await connectClient(ensemble, [1]);
    await client.addAuth('digest', SUPER_LOGIN);
  });
  after(async () => {
    await client.close();
    await ensemble.stop();
  });

  it('lists every change, newest first, and lets no data control the terminal', async () => {
    const hostile = '\u001b]0;title\u0007\u009b2J\u202e\nline';
    await client.create('/list', 'one');
    await client.create('/list/\u202ex', Buffer.from([0xff, 0]), { flags: CreateMode.container });
    await client.setAcl('/list', acl(`digest:${digestUser('ana:secret')}:r`));
    await deleteAll('/list/\u202ex');
    const { mzxid, mtime } = await client.setData('/list', hostile);
    const [text, json] = [
      await succeed('history', '/list', '-r'),
      await succeed('history', '/list', '-r', '--json'),
    ];
    assert.doesNotMatch(text + json, /[^\n -~]/);
    assert.deepEqual(
      text
        .trimEnd()
        .split('\n')
        .map((it) => it.split(/ {2,}/))
        .map(([, , kind, , ...rest]) => [kind, ...rest].join(' ')),
      [
        'CHANGE PATH VALUE',
        'set /list "\\u001b]0;title\\u0007\\u009b2J\\u202e\\nline"',
        'delete /list/\\u202ex',
        'acl /list ACL digest:ana:x:r',
        'create /list/\\u202ex hex ff00, container',
        'create /list "one"',
      ],
    );
    const [last, , , binary] = JSON.parse(json);
    assert.deepEqual(last, {
      kind: 'set',
      zxid: formatZxid(mzxid),
      time: new Date(mtime).toJSON(),
      path: '/list',
      session: `0x${client.sessionId.toString(16)}`,
      data: hostile,
      encoding: 'utf8',
    });
    assert.deepEqual([binary.data, binary.encoding, binary.type], ['/wA=', 'base64', 'container']);
    assert.equal(JSON.parse(await succeed('history', '/list', '--json')).length, 3);
  });

  it('writes only when confirmed, and prints the command that undoes it', async () => {
    await client.create("/it's", 'good');
    await client.setData("/it's", 'bad');
    assert.match(await succeed('revert', "/it's", '--dry-run', '--yes'), /"bad" -> "good"/);
    const unconfirmed = await picket('revert', "/it's");
    assert.equal(unconfirmed.code, ExitCode.invalidInvocation);
    assert.match(unconfirmed.stderr, /pass --yes/);
    assert.equal(await textOf("/it's"), 'bad');
    const output = await succeed('revert', "/it's", '--yes');
    assert.equal(await textOf("/it's"), 'good');
    await runPrinted('To undo', output).awaitSuccess();
    assert.equal(await textOf("/it's"), 'bad');
    await client.create('/\u202e', '');
    await client.delete('/\u202e');
    await runPrinted('To undo', await succeed('revert', '/\u202e', '--yes')).awaitSuccess();
    assert.equal(await client.exists('/\u202e'), null);
  });

  it('shows where long values differ, and goes on if its output is closed', async () => {
    const setting = (speed: number) => `{"name":"${'ü'.repeat(70)}","speed":${speed}}`;
    await client.create('/long', setting(90));
    await client.setData('/long', setting(9000));
    assert.match(await succeed('history', '/long'), /:9000}"\n.*:90}"\n$/);
    const preview = await succeed('revert', '/long', '--dry-run');
    assert.match(preview, /…".{1,16}:9000}" \(164 bytes\) -> …".{1,16}:90}" \(162 bytes\)/);
    const words = [process.execPath, MAIN, 'revert', '/long', '--yes', '--config', config];
    await new Program('sh', ['-c', '"$@" | true', 'sh', ...words]).awaitSuccess();
    assert.equal(await textOf('/long'), setting(90));
  });

  it('restores missing ancestors, and its undo leaves them', async () => {
    await client.create('/up', 'parent', { acl: acl('world:anyone:r') });
    for (const it of ['/up/a', '/up/a/1', '/up/b']) await client.create(it, it);
    await deleteAll('/up');
    const output = await succeed('revert', '/up/a', '--yes');
    assert.deepEqual([await textOf('/up'), await aclOf('/up')], ['parent', 'world:anyone:r']);
    assert.deepEqual(
      [await client.getChildren('/up'), await textOf('/up/a/1')],
      [['a'], '/up/a/1'],
    );
    await client.create('/up/other', '');
    await runPrinted('To undo', output).awaitSuccess();
    assert.deepEqual(await client.getChildren('/up'), ['other']);
  });

  it('deletes newer znodes only on request, and never ephemeral ones', async () => {
    const ephemeral = { flags: CreateMode.ephemeral };
    await client.create('/keep', '');
    await client.create('/keep/gone', '', ephemeral);
    await client.create('/keep/typed', '');
    const { stat } = await client.create2('/keep/taken', 'persistent');
    for (const it of ['gone', 'typed', 'taken']) await client.delete(`/keep/${it}`);
    await client.create('/keep/taken', 'ephemeral', ephemeral);
    await client.create('/keep/typed', '', { flags: CreateMode.container });
    for (const it of ['typed/new', 'locks']) await client.create(`/keep/${it}`, '');
    await client.create('/keep/locks/held', '', ephemeral);
    const args = ['revert', '/keep', '--to', formatZxid(stat.czxid), '--yes'];
    const incomplete = async (...flags: string[]): Promise<string> => {
      const { code, output } = await picket(...args, ...flags);
      assert.equal(code, ExitCode.conflict, output);
      return output;
    };
    const kept = await incomplete();
    assert.match(kept, /nothing was reverted/);
    assert.match(kept, /kept without --delete-new: \/keep\/typed\/new, \/keep\/locks$/m);
    assert.match(kept, /type cannot be restored without --delete-new: \/keep\/typed$/m);
    const output = await incomplete('--delete-new');
    assert.match(output, /recreate +\/keep\/typed +container -> persistent/);
    assert.match(output, /ephemeral znode is in the way: \/keep\/taken$/m);
    assert.match(output, /kept for the ephemeral znodes below: \/keep\/locks$/m);
    assert.deepEqual((await client.getChildren('/keep')).sort(), ['locks', 'taken', 'typed']);
    assert.deepEqual(await client.getChildren('/keep/typed'), []);
    assert.equal(await textOf('/keep/taken'), 'ephemeral');
  });

  it('shows neither value to the readers of the other one', async () => {
    const [old, now] = ['ip:10.0.0.1:r,ip:10.0.0.3:rw', 'ip:10.0.0.2:r,ip:10.0.0.3:r'];
    const { stat } = await client.create2('/secret', 'old', { acl: acl(old) });
    await client.setData('/secret', 'new');
    await client.setAcl('/secret', acl(now));
    await succeed('revert', '/secret', '--to', formatZxid(stat.czxid), '--yes');
    const changes: { acl?: string; data?: string }[] = JSON.parse(
      await succeed('history', '/secret', '--json'),
    );
    const writes = changes.slice(0, 3).map((it) => it.acl ?? it.data);
    assert.deepEqual(writes.reverse(), ['ip:10.0.0.3:r,world:anyone:', 'old', old]);
  });

  it('does not open the ACL over a value that was written during the revert', async () => {
    const names = Array.from({ length: 3000 }, (_, i) => `/during/n${i}`);
    await client.create('/during', 'public');
    await Promise.all(names.map((it) => client.create(it, '')));
    const to = formatZxid(client.lastZxid);
    await Promise.all(names.map((it) => client.delete(it)));
    await client.setAcl('/during', acl('ip:10.0.0.1:rw'));
    await client.setData('/during', 'secret');
    await client.getData('/during', () => void client.setData('/during', 'new secret'));
    const { code, output } = await picket('revert', '/during', '--to', to, '--yes');
    assert.equal(code, ExitCode.conflict, output);
    assert.deepEqual(
      [await textOf('/during'), await aclOf('/during')],
      ['new secret', 'ip:10.0.0.1:rw'],
    );
  });

  it('leaves /zookeeper alone', async () => {
    await client.create('/zookeeper/other', '');
    await client.delete('/zookeeper/other');
    assert.doesNotMatch(await succeed('revert', '/', '--dry-run'), /zookeeper/);
    const { code, output } = await picket('revert', '/zookeeper/other', '--yes');
    assert.equal(code, ExitCode.invalidInvocation, output);
  });

  it('never overwrites a change made after its preview', { skip: noTerminal }, async () => {
    const names = ['set', 'again', 'acl', 'both', 'made', 'calm'];
    await client.create('/race', '');
    for (const it of names) await client.create(`/race/${it}`, 'old');
    const to = formatZxid(client.lastZxid);
    await Promise.all(names.map((it) => client.delete(`/race/${it}`)));
    for (const it of names.filter((name) => name !== 'made'))
      await client.create(
        `/race/${it}`,
        'previewed',
        it === 'both' ? { acl: acl('world:anyone:r') } : {},
      );
    await client.create('/race/new', '');
    const args = ['revert', '/race', '--to', to, '--delete-new'];
    const declined = startOnTerminal(...args);
    await declined.waitFor(/\[y\/N\]/);
    declined.write('\n');
    assert.match((await declined.awaitExit(60_000)).output, /not confirmed/);

    const revert = startOnTerminal(...args);
    await revert.waitFor(/To finish[\s\S]*To undo[\s\S]*\[y\/N\]/);
    for (const it of ['set', 'both']) await client.setData(`/race/${it}`, 'later');
    // It has the version of the preview again.
    await client.delete('/race/again');
    for (const it of ['again', 'made', 'new/child']) await client.create(`/race/${it}`, 'later');
    await client.setAcl('/race/acl', acl('world:anyone:w'));
    revert.write('y\n');
    const { code, output } = await revert.awaitExit(60_000);
    assert.equal(code, ExitCode.conflict, output);
    assert.match(output, /skipped 6 znodes that changed after the preview/);
    const texts = await Promise.all([...names, 'new/child'].map((it) => textOf(`/race/${it}`)));
    assert.deepEqual(texts, ['later', 'later', 'previewed', 'later', 'later', 'old', 'later']);
    assert.equal(await aclOf('/race/both'), 'world:anyone:r');
  });

  it('keeps a znode that changes between its last check and the write', async (t) => {
    const recreate = (at: string) => client.delete(at).then(() => client.create(at, 'later'));
    const rivals: Record<string, (at: string) => Promise<unknown>> = {
      '/last/again': recreate,
      '/last/new': recreate,
      '/last/private': (at) => client.setAcl(at, acl('ip:10.0.0.1:r')),
      '/last/opened': (at) => client.setData(at, 'later'),
    };
    for (const it of ['', '/again', '/private', '/opened'])
      await client.create(`/last${it}`, 'old');
    const to = client.lastZxid;
    for (const it of ['/last/again', '/last/private']) await recreate(it);
    await client.create('/last/new', '');
    await client.setAcl('/last/opened', acl('ip:10.0.0.1:r'));
    const timeline = await Timeline.read({
      directories: resolvePicketDirectories(config, undefined),
      scope: new ReadScope({ path: '/last', hasDescendants: true, hasAncestors: true }, () => {}),
      appliedZxid: client.lastZxid,
      backups: [],
      onProgress() {},
      onSkipped: assert.fail,
    });
    const options = { deletesNew: true, isSuper: true, requestBytesMax: 0xfffff };
    const past = (await timeline.stateAt(to)) ?? assert.fail();
    const plan = planRevert('/last', past.znodes, timeline.current.znodes, options);
    const getAcl = client.getAcl.bind(client);
    t.mock.method(client, 'getAcl', async (at: string) => {
      const [result, rival] = [await getAcl(at), rivals[at]];
      delete rivals[at];
      await rival?.(at);
      return result;
    });
    const paths = Object.keys(rivals);
    const writer = new Writer(client, {
      batchStepsMax: 1,
      batchBytesMax: 0xfffff,
      isStrict: false,
    });
    // Alone in a batch, no znode is checked again after another one has failed.
    for (const action of plan.actions)
      await writer.run(listSteps({ ...plan, actions: [action] }, options), () => {});
    assert.deepEqual([...writer.skipped.keys()].sort(), paths.toSorted());
    assert.deepEqual(await Promise.all(paths.map(textOf)), ['later', 'later', 'later', 'later']);
    assert.equal(await aclOf('/last/opened'), 'ip:10.0.0.1:r');
  });

  it('sends few writes that fail, so that the journal keeps the state', async () => {
    const loginFile = path.join(dir, 'denied-login');
    fs.writeFileSync(loginFile, 'ana:secret', { mode: 0o600 });
    const frozen = { acl: acl('world:anyone:r') };
    const forEach = (write: (name: string) => Promise<unknown>) =>
      Promise.all(Array.from({ length: 300 }, (_, i) => write(`n${i}`)));
    for (const it of ['', '/tree', '/values']) await client.create(`/denied${it}`, '', frozen);
    await forEach((it) => client.create(`/denied/tree/${it}`, ''));
    await forEach((it) => client.create(`/denied/tree/${it}/child`, ''));
    await forEach((it) => client.create(`/denied/values/${it}`, 'old', frozen));
    const to = formatZxid(client.lastZxid);
    await deleteAll('/denied/tree');
    await forEach((it) => client.setData(`/denied/values/${it}`, 'new'));
    for (const [root, message, writesMax] of [
      ['/denied/tree', /skipped 601 znodes that an ACL/, 10],
      ['/denied/values', /skipped 100 znodes that an ACL.*\n.*200 znodes that were not tried/, 110],
    ] as const) {
      const startZxid = client.lastZxid;
      const { code, output } = await picket(
        'revert',
        root,
        '--to',
        to,
        '--yes',
        '--login-file',
        loginFile,
      );
      assert.equal(code, ExitCode.denied, output);
      assert.match(output, message);
      await client.sync('/');
      assert.ok(client.lastZxid - startZxid < writesMax, `${client.lastZxid - startZxid} writes`);
    }
  });

  it('stops at a quota, and the printed command finishes it', async () => {
    const names = Array.from({ length: 300 }, (_, i) => `n${i}`);
    await client.create('/quota', '');
    await Promise.all(names.map((it) => client.create(`/quota/${it}`, it)));
    await client.create('/quota/last', 'old and long');
    const to = formatZxid(client.lastZxid);
    await Promise.all(names.map((it) => client.delete(`/quota/${it}`)));
    await client.setData('/quota/last', 'secret');
    await client.setAcl('/quota/last', acl('ip:10.0.0.1:r'));
    const shell = (...args: string[]) =>
      picketOutput(['cli', '-server', ensemble.connectString, ...args]);
    await shell('setquota', '-N', '150', '/quota');
    const { code, output } = await picket('revert', '/quota', '--to', to, '--yes');
    assert.equal(code, ExitCode.outcomeUnknown, output);
    assert.match(
      output,
      /and 281 more[\s\S]*stopped partway: a quota is exceeded at .*\nTo finish/,
    );
    assert.equal(await aclOf('/quota/last'), 'ip:10.0.0.1:r');
    await shell('delquota', '/quota');
    const finished = await runPrinted('To finish it', output).awaitSuccess();
    assert.match(finished, /Reverted 101 znodes/);
    assert.equal((await client.getChildren('/quota')).length, 301);
  });

  it('lets new sequential children sort after the restored ones', async () => {
    const add = () => client.create('/queue/job-', '', { flags: CreateMode.persistentSequential });
    await client.create('/queue', '');
    const jobs = await Promise.all(Array.from({ length: 450 }, add));
    await Promise.all(jobs.slice(0, -2).map((it) => client.delete(it)));
    await client.create('/queue/log-1800000000', '');
    await deleteAll('/queue');
    assert.match(await succeed('revert', '/queue', '--yes'), /sequence counter is high enough/);
    assert.equal(await add(), '/queue/job-0000000450');
    assert.equal((await client.getChildren('/queue')).length, 4);
  });

  it('restores a sequential znode again that has changed since, but spares a new one', async () => {
    const flags = CreateMode.persistentSequential;
    const add = (parent: string) => client.create(`${parent}/job-`, 'waiting', { flags });
    for (const it of ['/jobs', '/jobs/gap', '/jobs/new', '/jobs/whole'])
      await client.create(it, '');
    await client.delete(await add('/jobs/gap'));
    const jobs = [await add('/jobs/gap'), await add('/jobs/whole'), await add('/jobs/new')];
    const args = ['revert', '/jobs', '--to', formatZxid(client.lastZxid), '--yes'];
    await deleteAll('/jobs');
    for (const it of ['/jobs', '/jobs/gap', '/jobs/new']) await client.create(it, '');
    await add('/jobs/new');
    await succeed(...args);
    for (const it of jobs) await client.setData(it, 'done');
    assert.equal((await picket(...args)).code, ExitCode.conflict);
    assert.deepEqual(await Promise.all(jobs.map(textOf)), ['waiting', 'waiting', 'done']);
  });

  it("gets past a parent's ACL as an ordinary user, and reports what it may not do", async () => {
    const loginFile = path.join(dir, 'login');
    fs.writeFileSync(loginFile, 'ana:secret', { mode: 0o600 });
    const [own, readOnly] = [`digest:${digestUser('ana:secret')}:cdrwa`, 'world:anyone:r'];
    await client.create('/user', '', { acl: acl(own) });
    await client.create('/user/frozen', '', { acl: acl(readOnly) });
    await client.create('/user/frozen/child', 'back', { acl: acl(readOnly) });
    await client.create('/user/foreign', 'old', { acl: acl('ip:10.0.0.1:cdrwa') });
    const to = formatZxid(client.lastZxid);
    await deleteAll('/user/frozen');
    await client.setData('/user/foreign', 'new');
    const args = ['revert', '/user', '--to', to, '--yes'];
    const { code, output } = await picket(...args, '--login-file', loginFile);
    assert.equal(code, ExitCode.denied, output);
    assert.match(output, /does not allow this login to restore: \/user\/foreign\n.*--login-file/);
    assert.deepEqual(
      [await textOf('/user/frozen/child'), await aclOf('/user/frozen')],
      ['back', readOnly],
    );
    assert.match(await succeed(...args), /Reverted 1 znode/);
  });

  it('grants an anonymous revert nothing that another local client could use', async () => {
    const withoutLogin = path.join(dir, 'anonymous.properties');
    fs.writeFileSync(withoutLogin, 'zookeeper.sasl.client=false\n');
    for (const it of ['/nameless', '/nameless/child'])
      await client.create(it, '', { acl: acl('ip:10.0.0.1:cdrwa') });
    await deleteAll('/nameless');
    await succeed('revert', '/nameless', '--yes', '--client-config', withoutLogin);
    const [last, created] = JSON.parse(await succeed('history', '/nameless', '--json'));
    assert.match(created.acl, /^ip:10.0.0.1:cdrwa,digest:picket-revert:[^,]+:cdwa$/);
    assert.equal(last.acl, 'ip:10.0.0.1:cdrwa');
    assert.deepEqual(await client.getChildren('/nameless'), ['child']);
  });

  it('does not delete a subtree that it could not create again', async () => {
    const loginFile = path.join(dir, 'retyping-login');
    fs.writeFileSync(loginFile, 'ana:secret', { mode: 0o600 });
    const fill = async (flags: number): Promise<void> => {
      await client.create('/typed/a', '', { flags });
      await Promise.all(Array.from({ length: 250 }, (_, i) => client.create(`/typed/a/${i}`, '')));
    };
    await client.create('/typed', '');
    await fill(CreateMode.persistent);
    const to = formatZxid(client.lastZxid);
    await deleteAll('/typed/a');
    await fill(CreateMode.container);
    await client.setAcl('/typed', acl('world:anyone:rd'));
    const { code } = await picket(
      'revert',
      '/typed',
      '--to',
      to,
      '--yes',
      '--login-file',
      loginFile,
    );
    assert.equal(code, ExitCode.denied);
    assert.equal((await client.getChildren('/typed/a')).length, 250);
    assert.match(await succeed('revert', '/typed/a', '--to', to, '--yes'), /Reverted 251 znodes/);
    assert.match(
      await succeed('revert', '/typed/a', '--to', to),
      /Nothing to change.\n.*history -r/,
    );
  });

  it('restores the largest value', async () => {
    await client.create('/large', '');
    const data = Buffer.alloc(0xfffff - 26, 'x');
    await client.setData('/large', data);
    await client.delete('/large');
    assert.match(await succeed('revert', '/large', '--yes'), /x"… \(1048549 bytes\)/);
    assert.ok(data.equals((await client.getData('/large')).data ?? Buffer.alloc(0)));
  });

  it('uses a named backup, also of another ensemble', async (t) => {
    const other = await PicketEnsemble.start(1, { config: STABLE_LEADER });
    t.after(() => other.stop());
    await picketOutput(['set', '/saved', 'elsewhere', '--server', other.connectString]);
    const [foreign, own] = [path.join(dir, 'foreign.backup'), tempDir()];
    const otherConfig = path.join(other.server(1).dir, 'zoo.cfg');
    await picketOutput(['backup', foreign, '--allow-same-disk', '--config', otherConfig]);
    await client.create('/saved', 'backed up');
    const to = formatZxid(client.lastZxid + 1);
    await client.create('/filler', '');
    await succeed('backup', own, '--allow-same-disk');
    await client.setData('/filler', 'after the backup');
    await client.setData('/saved', 'overwritten');
    const unconfirmed = await picket('revert', '/saved', '--backup', own);
    await client.create('/displaced', 'good');
    const good = formatZxid(client.lastZxid);
    await client.setData('/displaced', 'bad');
    await client.create('/fleeting', '');
    await client.delete('/fleeting');
    await until('the journal to lose the change', 120_000, async () => {
      for (let i = 0; i < 20; i += 1) await client.setData('/filler', Buffer.alloc(1_000_000));
      return / set /.test(await succeed('history', '/saved')) ? undefined : true;
    });

    for (const args of [
      ['/displaced'],
      ['/displaced', '--to', good],
      ['/fleeting', '--to', good],
    ]) {
      const { code, output } = await picket('revert', ...args, '--backup', own, '--yes');
      assert.equal(code, ExitCode.rejected, output);
      assert.match(output, /cannot tell what .* held then.* reaches back only to zxid/);
    }
    const { stderr } = await picket('history', '/fleeting');
    assert.match(stderr, /no record of \/fleeting, but it may have existed.* reaches back only/);

    const late = await runPrinted('To finish', unconfirmed.stdout).awaitExit(60_000);
    assert.equal(late.code, ExitCode.rejected, late.output);
    assert.match(late.output, /no longer has that state. Try another board, or omit --exact/);
    const listed = await succeed('history', '/saved', '--backup', own);
    assert.match(listed, new RegExp(`may be missing.\n.* ${to} +state +- +"backed up"`));
    const offer = await picket('revert', '/saved', '--backup', own, '--yes');
    assert.deepEqual([offer.code, await textOf('/saved')], [ExitCode.rejected, 'overwritten']);
    assert.match(await runPrinted('To take this', offer.stderr).awaitSuccess(), /from .*\.backup/);
    assert.equal(await textOf('/saved'), 'backed up');

    const alone = await succeed('history', '/saved', '--backup', foreign);
    assert.match(alone, /listed alone.\n.*"elsewhere"\n$/);
    assert.match(
      (await picket('revert', '/saved', '--backup', foreign, '--to', to)).output,
      /omit --to/,
    );
    assert.match(
      await succeed('revert', '/saved', '--backup', foreign, '--yes'),
      /not known to be/,
    );
    assert.equal(await textOf('/saved'), 'elsewhere');
  });

  it('explains bad input', async () => {
    const cut = path.join(dir, 'cut.backup');
    await succeed('backup', cut, '--allow-same-disk');
    fs.truncateSync(cut, 100);
    const cases: [string[], number, RegExp][] = [
      [['history', 'relative'], ExitCode.invalidInvocation, /must start with \//],
      [['history', '/typo'], ExitCode.noZnode, /no record of \/typo/],
      [['revert', '/typo', '--to', '0s'], ExitCode.noZnode, /did not exist then/],
      [['revert', '/a', '--to', 'noon'], ExitCode.invalidInvocation, /--to.*must be a zxid/],
      [
        ['revert', '/a', '--backup', '/no/such'],
        ExitCode.invalidInvocation,
        /--backup: there is no/,
      ],
      [['revert', '/a', '--backup', config], ExitCode.invalidInvocation, /is not a backup/],
      [['revert', '/a', '--backup', dir], ExitCode.invalidInvocation, /no backup of this ensemble/],
      [['revert', '/a', '--backup', cut], ExitCode.journalDamaged, /is damaged/],
    ];
    for (const [args, expected, message] of cases) {
      const { code, stderr } = await picket(...args);
      assert.equal(code, expected, stderr);
      assert.match(stderr, message);
    }
  });
});

it('shows kept states and gaps, also while the server is stopped', async () => {
  const board = new PastBoard();
  await board.commit(created('/other'));
  await board.keep();
  await board.commit(created('/a', 'one'));
  await board.keep();
  await board.commit(written('/a', 'two'));
  await board.keep();
  await board.commit(written('/other', ''));
  await board.keep();
  board.miss(written('/a', 'three'));
  await board.copy();
  await board.commit(deleted('/a'));
  await board.propose(created('/a', 'uncommitted'));
  const options = { env: { TZ: 'UTC' } };
  const hinted = await picketOutput(['history', '/a', '--config', board.config], options);
  assert.match(hinted, /server 1\. .*\n.*journalctl .* 'session 0x100000000000001'\n/);
  const text = hinted.replace(WRITER_HINT, '');
  const expected = `TIME ZXID CHANGE SESSION VALUE
-- Writes after zxid 6 are not known to be committed yet.
05:00 6 delete 0x100000000000001
04:00 5 state - "three"
-- It changed between zxid 4 (03:00) and zxid 5 (04:00). Those changes may be missing.
-- This board got a copy of the tree at zxid 5, without the changes that led to it. \
Another board may have them.
03:00 4 state - "two"
-- The state of zxid 3 (02:00) is the same. Changes in between may be missing.
-- It changed between zxid 2 (01:00) and zxid 3 (02:00). Those changes may be missing.
01:00 2 state - "one"
-- It changed between zxid 1 (00:00) and zxid 2 (01:00). Those changes may be missing.
00:00 1 absent -
-- This board has nothing from before zxid 1 (00:00). \
Try another board, or name a backup with --backup.
`;
  assert.equal(
    text.replace(/2025-01-01 00:|(?<=\d)Z|0x10000000(?=\d\b)/g, '').replace(/ +/g, ' '),
    expected,
  );
  const entries = JSON.parse(
    await picketOutput(['history', '/a', '--json', '--config', board.config]),
  );
  assert.deepEqual(
    entries.map((it: { kind: string; reason?: string }) => it.reason ?? it.kind).join(' '),
    'unconfirmed delete state states copy state states states state states absent beginning',
  );
  const { code, output } = await runPicket(['revert', '/a', '--config', board.config]);
  assert.equal(code, ExitCode.unreachable);
  assert.match(output, /server is not running/);
});
