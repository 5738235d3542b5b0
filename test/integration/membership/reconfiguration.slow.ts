/** Real servers under load: three become five, then three others. Cases build on each other. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { fourLetter, serverReport } from '../../helpers/admin/four-letter.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitLeader, type EnsembleServer, hostPort } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import {
  connectSuperUser,
  linesOf,
  RECONFIG_LINES,
  readVoters,
  reconfigureWhenReady,
  SUPER_LOGIN,
  startNewcomer,
} from '../../helpers/servers/reconfigurable.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const OPTIONS = { config: [...RECONFIG_LINES, ...STABLE_LEADER], clientAddresses: true };
const NEWCOMERS = [4, 5, 6, 7, 8];

const ensembles = new Map<number, PicketEnsemble>();
const clients: ZooKeeperClient[] = [];

function ensembleOf(sid: number): PicketEnsemble {
  const ensemble = ensembles.get(sid);
  assert.ok(ensemble !== undefined);
  return ensemble;
}

function serverOf(sid: number): EnsembleServer {
  return ensembleOf(sid).server(sid);
}

function fileOf(sid: number): string {
  return path.join(serverOf(sid).dir, 'zoo.cfg');
}

async function connect(sid: number): Promise<ZooKeeperClient> {
  const client = await connectSuperUser(ensembleOf(sid), sid);
  clients.push(client);
  return client;
}

async function picket(args: readonly string[]): Promise<[number | null, string]> {
  const { code, output } = await runPicket(args);
  return [code, output.replace(/\s+/g, ' ')];
}

/** A server's journal and reports lag behind its replies. */
async function awaitOutput(args: readonly string[], pattern: RegExp): Promise<string> {
  let output = '';
  await until(`${args[0]} to match`, WAIT_MS, async () => {
    [, output] = await picket(args);
    return pattern.test(output);
  }).catch(() => assert.match(output, pattern));
  return output;
}

function members(sid: number, ...args: string[]): Promise<[number | null, string]> {
  const loginFile = path.join(serverOf(1).dir, 'login');
  fs.writeFileSync(loginFile, SUPER_LOGIN, { mode: 0o600 });
  return picket([
    'members',
    ...args,
    '--server',
    hostPort(serverOf(sid)),
    '--login-file',
    loginFile,
  ]);
}

/** Holds an ephemeral znode and counts in it until `stop`, which resolves to the count. */
async function startWriter(sid: number): Promise<{ stop(): Promise<number> }> {
  const client = await connect(sid);
  const znode = await client.create(`/writer-${sid}`, '', { flags: CreateMode.ephemeral });
  let isStopped = false;
  const writing = (async () => {
    let version = 0;
    // A lost connection, a lost write and a repeated one would each fail this.
    while (!isStopped) version = (await client.setData(znode, '', version)).version;
    return version;
  })();
  writing.catch(() => undefined);
  return {
    stop: () => {
      isStopped = true;
      return writing;
    },
  };
}

describe('dynamic reconfiguration', { timeout: 300_000 }, () => {
  before(async () => {
    const first = await PicketEnsemble.start(3, OPTIONS);
    for (const { sid } of first.servers) ensembles.set(sid, first);
    await Promise.all(
      NEWCOMERS.map(async (sid) =>
        ensembles.set(sid, await startNewcomer(sid, first.servers, OPTIONS)),
      ),
    );
  });
  after(async () => {
    await Promise.all(clients.map((client) => client.close()));
    for (const ensemble of new Set(ensembles.values())) await ensemble.stop();
  });

  it('needs the permission, and a quorum of the new voters', async () => {
    const client = await connectClient(ensembleOf(2), [2]);
    clients.push(client);
    await assert.rejects(client.reconfig({ leavingServers: '9' }), { name: 'NoAuth' });
    const newMembers = 'server.20=127.0.0.1:1:2,server.21=127.0.0.1:3:4';
    const admin = await connectSuperUser(ensembleOf(2), 2);
    clients.push(admin);
    await assert.rejects(admin.reconfig({ newMembers }), { name: 'NewConfigNoQuorum' });
    const [code, output] = await members(2, 'remove', '3');
    assert.deepEqual(
      [code, /tolerate no failure.*--force/.test(output)],
      [ExitCode.boardNeeded, true],
      output,
    );
  });

  it('turns three servers into five and then three others, and no client notices', async () => {
    const leader = await awaitLeader(ensembleOf(1));
    const writers = await Promise.all([leader, (leader % 3) + 1, 4, 6].map(startWriter));
    const admin = await connect(leader);
    let events = 0;
    await admin.getConfig(() => {
      events += 1;
    });
    for (const sid of [4, 5]) {
      const [code, output] = await members(sid, 'add', linesOf([serverOf(sid)]));
      assert.equal(code, ExitCode.ok, output);
    }
    assert.deepEqual([await readVoters(admin), events], [[1, 2, 3, 4, 5], 1]);

    for (const sid of [6, 7, 8]) {
      await until(`server ${sid} to earn its vote`, WAIT_MS, async () =>
        (await fourLetter(serverOf(sid).clientPort, 'brds')).includes('"hasVote":true'),
      );
    }
    const configVersion = (await admin.getConfig()).stat.mzxid;
    const { data, stat } = await reconfigureWhenReady(admin, {
      newMembers: linesOf([6, 7, 8].map(serverOf)),
      configVersion,
    });
    assert.ok(
      Buffer.from(data ?? [])
        .toString()
        .endsWith(`\nversion=${stat.mzxid.toString(16)}`),
    );
    await until('a new voter to lead', WAIT_MS, async () => {
      const modes = await Promise.all([6, 7, 8].map((sid) => ensembleOf(sid).mode(sid)));
      return modes.includes('leader');
    });
    await admin.create('/after', '');
    for (const writer of writers) assert.ok((await writer.stop()) > 0);
  });

  it('says in the log, `check`, `status` and `members` which list is in force', async () => {
    const note = /current members are those of reconfiguration \w+, not those in \S+zoo\.cfg/;
    const admin = await connect(7);
    assert.deepEqual(await readVoters(admin), [6, 7, 8]);
    await until('the note in the log', WAIT_MS, () => note.test(ensembleOf(7).log(7, 1000)));
    for (const command of ['check', 'members']) {
      const lines = /(?<!server\.\d=\S+ )server\.6=\S+ server\.7=\S+ server\.8=/;
      const output = await awaitOutput([command, fileOf(7)], lines);
      assert.match(output, note);
      if (command === 'check') assert.match(output, /servers do not authenticate each other/);
    }
    await awaitOutput(
      ['status', '--server', hostPort(serverOf(1))],
      /those of reconfiguration \w+, not those in the zoo\.cfg.*server 1 is not a member/,
    );
  });

  it('needs none of the former servers, even after a restart with the old files', async () => {
    await Promise.all(clients.splice(0).map((client) => client.close()));
    for (const [sid, ensemble] of ensembles) await ensemble.kill(sid);
    for (const sid of [6, 7]) await ensembleOf(sid).restart(sid, false);
    for (const sid of [6, 7]) await ensembleOf(sid).awaitServing();
    assert.notEqual(await (await connect(6)).exists('/after'), null);
  });

  it('moves ports and changes roles', async () => {
    await ensembleOf(8).restart(8);
    const admin = await connect(6);
    const [clientPort = 0, quorumPort = 0, electionPort = 0] = await claimPorts(3);
    const moved = { ...serverOf(8), clientPort, quorumPort, electionPort };
    await reconfigureWhenReady(admin, { joiningServers: linesOf([{ ...moved, observer: true }]) });
    await until(
      'an observer on the new port',
      WAIT_MS,
      async () => (await serverReport(clientPort))?.mode === 'observer',
    );
    assert.equal(await serverReport(serverOf(8).clientPort), undefined);
    const [code, output] = await members(6, 'promote', '8');
    assert.equal(code, ExitCode.ok, output);
    await until(
      'a follower on the new port',
      WAIT_MS,
      async () => (await serverReport(clientPort))?.mode === 'follower',
    );
    await ensembleOf(7).kill(7);
    await until('a quorum of servers 6 and 8', WAIT_MS, () =>
      admin.setData('/after', '').catch(() => false),
    );
    await Promise.all(clients.splice(0).map((client) => client.close()));
    await ensembleOf(8).kill(8);
  });

  it('exports the list in force as a dynamic configuration file', async () => {
    const target = path.join(serverOf(7).dir, 'exported');
    const [code, output] = await picket(['export', fileOf(7), '--to', target]);
    assert.equal(code, ExitCode.ok, output);
    const [name = ''] = fs
      .readdirSync(target)
      .filter((it) => /^zoo\.cfg\.dynamic\.\w{9,}$/.test(it));
    assert.match(fs.readFileSync(path.join(target, name), 'utf8'), /^(server\.[678]=.*\n){3}$/);
  });

  it('does not start without reconfigEnabled, until the stored list is forgotten', async () => {
    await ensembleOf(6).kill(6);
    const lines = fs
      .readFileSync(fileOf(6), 'utf8')
      .split('\n')
      .filter((line) => !/^server\.[1-3]=/.test(line));
    const write = (isEnabled: boolean): void => {
      const text = lines.join('\n').replace('reconfigEnabled=true', `reconfigEnabled=${isEnabled}`);
      fs.writeFileSync(fileOf(6), `${text}standaloneEnabled=false\n`);
    };
    write(false);
    const [code, output] = await picket(['server', fileOf(6)]);
    assert.equal(code, ExitCode.invalidInvocation);
    assert.match(output, /reconfigEnabled is false.*members --forget/);
    write(true);
    assert.equal((await picket(['members', fileOf(6), '--forget']))[0], ExitCode.ok);
    await ensembleOf(6).restart(6);
    const admin = await connect(6);
    assert.deepEqual(await readVoters(admin), [6]);
    // The next version must be above the one that `--forget` made up.
    await admin.reconfig({ joiningServers: 'server.9=127.0.0.1:1:2:observer;3' });
    assert.match(await fourLetter(serverOf(6).clientPort, 'conf'), /server\.9=/);
  });
});
