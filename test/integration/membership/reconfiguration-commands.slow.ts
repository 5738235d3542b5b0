/** `picket members` on real servers, as an operator uses it. Cases build on each other. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { picketOutput, runPicket, startPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitLeader, type EnsembleServer, hostPort } from '../../helpers/servers/ensemble.ts';
import { claimMembers, PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import {
  connectSuperUser,
  linesOf,
  RECONFIG_LINES,
  readVoters,
  SUPER_LOGIN,
  startNewcomer,
} from '../../helpers/servers/reconfigurable.ts';

describe('picket members', { timeout: 300_000 }, () => {
  let first: PicketEnsemble;
  let fourth: PicketEnsemble;
  let fifth: PicketEnsemble;
  let fileCount = 0;

  /** The file is saved as Notepad does. */
  async function assertMembers(
    args: readonly string[],
    [code, message]: readonly [number, RegExp],
    { login = SUPER_LOGIN, servers = [fourth.server(4)] } = {},
  ): Promise<void> {
    fileCount += 1;
    const file = path.join(first.server(1).dir, `login-${fileCount}`);
    fs.writeFileSync(file, `\ufeff${login}\r\n`, { mode: 0o600 });
    const options = ['--server', servers.map((it) => hostPort(it)).join(), '--login-file', file];
    const result = await runPicket(['members', ...args, ...options]);
    assert.equal(result.code, code, result.output);
    assert.match(result.output, message);
  }

  async function assertVoters(expected: readonly number[], sid = 4): Promise<void> {
    const client = await connectSuperUser(sid === 4 ? fourth : first, sid);
    try {
      assert.deepEqual(await readVoters(client), expected);
    } finally {
      await client.close();
    }
  }

  before(async () => {
    first = await PicketEnsemble.start(3, {
      config: [...RECONFIG_LINES, ...STABLE_LEADER],
      clientAddresses: true,
    });
    [fourth, fifth] = await Promise.all([
      startNewcomer(4, first.servers),
      startNewcomer(5, first.servers),
    ]);
  });
  after(() => Promise.all([first, fourth, fifth].map((ensemble) => ensemble?.stop())));

  it('changes nothing after a wrong password, a wrong line or a server that never starts', async () => {
    const [[member], [clientPort = 0]] = await Promise.all([claimMembers(1, 6), claimPorts(1)]);
    const absent: EnsembleServer = { ...fifth.server(5), ...member, clientPort };
    const add = (server: EnsembleServer) => ['add', linesOf([server]), '--wait', '1s'];
    await Promise.all([
      assertMembers(add(absent), [ExitCode.denied, /may not change/], { login: 'super:wrong' }),
      assertMembers(add(absent), [ExitCode.unreachable, /server 6 does not serve at .*start it/]),
      assertMembers(add({ ...fifth.server(5), sid: 6 }), [ExitCode.unreachable, /has the id 5/]),
      // Naming the server must not hide that its line leads nowhere.
      assertMembers(add({ ...absent, sid: 5 }), [ExitCode.unreachable, /5 does not serve at/], {
        servers: [fifth.server(5)],
      }),
    ]);
    await assertMembers(add({ ...fifth.server(5), electionPort: clientPort }), [
      ExitCode.unreachable,
      /server 5 has the ports \d+:\d+ in its zoo.cfg, not/,
    ]);
    await assertMembers(['promote', '3'], [ExitCode.invalidInvocation, /has been made already/]);
    await assertMembers(
      ['replace', '3', linesOf([{ ...absent, sid: 3 }])],
      [ExitCode.invalidInvocation, /3 is still serving; stop it first/],
    );
    await assertMembers(
      ['replace', '3', linesOf([{ ...first.server(3), clientPort }]), '--force', '--wait', '1s'],
      [ExitCode.invalidInvocation, /if its client port changes/],
    );
    await assertVoters([1, 2, 3], 1);
  });

  it('does not add a server without dynamic reconfiguration', async (t) => {
    const sixth = await startNewcomer(6, first.servers, { config: [] });
    t.after(() => sixth.stop());
    await assertMembers(
      ['add', linesOf(sixth.servers), '--wait', '1s'],
      [ExitCode.unreachable, /6 runs without dynamic reconfiguration; .*reconfigEnabled=true/],
    );
  });

  it('does not add a voter that lacks the key with which the members dial', async (t) => {
    const [oldKey, newKey] = ['a', 'b'].map((letter) => {
      const file = path.join(first.server(1).dir, `${letter}.key`);
      fs.writeFileSync(file, letter.repeat(64), { mode: 0o600 });
      return file;
    });
    const common = [
      ...RECONFIG_LINES,
      ...STABLE_LEADER,
      'standaloneEnabled=false',
      'picket.cluster.tls=require',
    ];
    const config = [
      ...common,
      `picket.cluster.keyFile=${newKey}`,
      `picket.cluster.secondKeyFile=${oldKey}`,
    ];
    const members = await PicketEnsemble.start(2, { config, clientAddresses: true });
    t.after(() => members.stop());
    const newcomer = await startNewcomer(3, members.servers, {
      config: [...common, `picket.cluster.keyFile=${oldKey}`],
    });
    t.after(() => newcomer.stop());
    // The command starts at once, so it has to wait for the leader's first dial.
    const login = path.join(members.server(1).dir, 'login');
    fs.writeFileSync(login, SUPER_LOGIN, { mode: 0o600 });
    const options = ['--wait', '120s', '--server', members.connectString, '--login-file', login];
    const command = startPicket(['members', 'add', linesOf(newcomer.servers), ...options]);
    t.after(() => command.stop());
    await command.waitFor(/waiting: server 3 does not have/);
    await assertMembers(
      ['add', linesOf(newcomer.servers), '--wait', '2s'],
      [ExitCode.unreachable, /3 does not have the leader's cluster keys/],
      { servers: [members.server(1)] },
    );

    // The leader forgets the key of a server that disconnects, which must not end the wait.
    await newcomer.kill(3);
    await command.waitFor(/waiting: server 3 does not serve/);
  });

  it('adds an observer, promotes it and removes it', async () => {
    const observer = linesOf([fifth.server(5)]).replace(/(:participant)?;/, ':observer;');
    await assertMembers(['add', observer], [ExitCode.ok, /^server\.5=.*:observer/m]);
    await assertMembers(['promote', '5'], [ExitCode.ok, /promoted server 5/]);
    await assertVoters([1, 2, 3, 5], 1);
    await assertMembers(['remove', '5'], [ExitCode.ok, /removed server 5/]);
    await assertVoters([1, 2, 3], 1);
  });

  let survivors: number[] = [];

  it('replaces a live leader by adding first', async () => {
    const leader = await awaitLeader(first);
    await assertMembers(
      ['replace', `${leader}`, linesOf([fourth.server(4)])],
      [
        ExitCode.ok,
        new RegExp(`added server 4\n.* remove ${leader}\n.*removed server ${leader}\n`),
      ],
    );
    survivors = [1, 2, 3].filter((sid) => sid !== leader);
    await assertVoters([...survivors, 4]);
    await first.kill(leader);
  });

  it('replaces a dead server by removing first, and finds a named server by its id', async () => {
    const [dead = 0, last = 0] = survivors;
    await first.kill(dead);
    await fourth.awaitServing();
    const [withoutClientPort = ''] = linesOf([fifth.server(5)]).split(';');
    await assertMembers(
      ['replace', `${dead}`, withoutClientPort],
      [ExitCode.ok, new RegExp(`removed server ${dead}\n(.*\n)*.*added server 5\n`)],
      { servers: [fourth.server(4), fifth.server(5)] },
    );
    await first.kill(last);
    await fourth.awaitServing();
    await assertVoters([last, 4, 5]);
  });

  it('prints the list in force as JSON', async () => {
    const file = path.join(fourth.server(4).dir, 'zoo.cfg');
    const json = await picketOutput(['members', '--json', file]);
    const { isReconfigured, version, lines } = JSON.parse(json);
    assert.deepEqual([isReconfigured, lines.length], [true, 3]);
    assert.match(`${version} ${lines.at(-1)}`, /^[0-9a-f]{9} server\.5=[^;]+$/);
  });
});
