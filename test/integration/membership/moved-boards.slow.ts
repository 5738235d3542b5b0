/** Boards get new addresses after a reconfiguration has stored the old ones. Cases build on each other. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, before, describe, it } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { LateBoard, namespacesSkipReason } from '../../helpers/net/late-boards.ts';
import { RECONFIG_LINES, SUPER_LOGIN } from '../../helpers/servers/reconfigurable.ts';
import { type Program, until } from '../../helpers/system/processes.ts';

const ALL = [1, 2, 3];
const lineOf = (sid: number, number: number): string =>
  `server.${sid}=10.99.0.${number}:2888:3888:participant;0.0.0.0:2181`;

describe('moved boards', { skip: namespacesSkipReason(), timeout: 300_000 }, () => {
  const boards: LateBoard[] = [];
  const servers = new Map<number, Program>();
  const board = (sid: number): LateBoard => boards[sid - 1] ?? assert.fail();
  const fileOf = (sid: number): string => board(sid).home.configFile;
  const stop = (sids: number[]) => Promise.all(sids.map((sid) => servers.get(sid)?.stop()));

  /** `numbers` are the last parts of the three addresses. */
  function configure(numbers: number[], sids = ALL): void {
    const lines = numbers.map((number, index) => lineOf(index + 1, number));
    for (const sid of sids)
      board(sid).configure(sid, [...RECONFIG_LINES, 'syncLimit=20', ...lines]);
  }

  function start(sids: number[]): void {
    for (const sid of sids) servers.set(sid, board(sid).picket(['server', fileOf(sid)]));
  }

  async function move(sids: number[], numbers: number[], corrected = ALL): Promise<void> {
    await stop(sids);
    for (const sid of sids) await board(sid).assignAddresses(numbers[sid - 1] ?? 0);
    for (const sid of ALL) await board(sid).sh('ip neighbour flush all');
    configure(numbers, corrected);
    start(sids);
  }

  async function awaitServing(sids = ALL): Promise<void> {
    await until(`servers ${sids} to serve`, 30_000, async () => {
      const texts = await Promise.all(sids.map((sid) => board(sid).sendFourLetterWord('srvr')));
      return texts.every((it) => it.includes('Mode: ')) && texts.join().includes('Mode: leader');
    }).catch((error) =>
      assert.fail([error, ...sids.map((it) => servers.get(it)?.output)].join('\n')),
    );
  }

  async function run(sid: number, args: string[], code: number = ExitCode.ok): Promise<string> {
    const program = board(sid).picket(args);
    assert.equal((await program.exited).code, code, program.output);
    return program.output;
  }

  function replace(sid: number, line: string, code: number = ExitCode.ok): Promise<string> {
    const login = `${fileOf(1)}.login`;
    fs.writeFileSync(login, SUPER_LOGIN, { mode: 0o600 });
    const wait = code === ExitCode.ok ? '30s' : '1s';
    const flags = ['--server', '127.0.0.1', '--login-file', login, '--wait', wait, '--force'];
    return run(1, ['members', 'replace', `${sid}`, line, ...flags], code);
  }

  async function assertStored(numbers: number[]): Promise<void> {
    const text = await run(1, ['get', '/zookeeper/config', '--server', '127.0.0.1']);
    assert.deepEqual(
      text.match(/^server.*/gm),
      numbers.map((it, index) => lineOf(index + 1, it)),
    );
  }

  before(async () => {
    while (boards.length < ALL.length) boards.push(await LateBoard.create(boards[0]));
    await move(ALL, [1, 2, 3]);
    await awaitServing();
    await replace(2, lineOf(2, 2).replace('participant', 'observer'));
    await replace(2, lineOf(2, 2));
    await awaitServing();
  });
  after(() => Promise.all(boards.map((it) => it.remove())));

  it('stores the new address of one board', async () => {
    await move([2], [1, 12, 3]);
    await replace(2, lineOf(2, 12));
    await assertStored([1, 12, 3]);
  });

  it('keeps a voter that is not at its new address, and needs only its own file', async () => {
    await stop([2]);
    await replace(2, lineOf(2, 22), ExitCode.unreachable);
    await assertStored([1, 12, 3]);
    await move([2], [1, 22, 3], [2]);
    await replace(2, lineOf(2, 22));
    await stop([3]);
    await awaitServing([1, 2]);
  });

  it('ignores outdated files', async () => {
    await stop(ALL);
    configure([7, 3, 22]);
    start(ALL);
    await awaitServing();
  });

  it('serves after all boards have moved, and recommends a command that works', async () => {
    await move(ALL, [31, 32, 33]);
    await awaitServing();
    assert.doesNotMatch(await run(1, ['check', fileOf(1)]), /not an address/);
    const [, line = ''] = /members replace 3 '(.*?)'/.exec(servers.get(1)?.output ?? '') ?? [];
    await replace(3, line);
    await assertStored([1, 22, 33]);
  });

  it('forms a quorum of a board that has moved and one that has not', async () => {
    await stop(ALL);
    start([1, 3]);
    await awaitServing([1, 3]);
  });

  it('stores swapped addresses together', async () => {
    await move(ALL, [22, 1, 33]);
    await awaitServing();
    await replace(2, lineOf(2, 1));
    await assertStored([22, 1, 33]);
  });

  it('does not forget the members of an ensemble that serves', async () => {
    await stop([1]);
    await awaitServing([2, 3]);
    configure([22], [1]);
    const output = await run(1, ['members', fileOf(1), '--forget'], ExitCode.notRecovered);
    assert.match(output, /second ensemble/);
  });

  it('does not recover beside a majority at new addresses', async () => {
    await stop([1]);
    await move([2, 3], [22, 42, 43]);
    await awaitServing([2, 3]);
    const recover = ['recover', fileOf(1), '--off', '10.99.0.1,10.99.0.33', '--yes'];
    assert.match(await run(1, recover, ExitCode.notRecovered), /nothing to recover/);
    configure([22, 1, 33], [1]);
    const named = [...recover, '--server', '10.99.0.42'];
    assert.match(await run(1, named, ExitCode.notRecovered), /nothing to recover/);
  });

  it('recovers a moved board at its new address', async () => {
    await stop(ALL);
    await board(1).assignAddresses(51);
    configure([51, 42, 43], [1]);
    await run(1, ['recover', fileOf(1), '--off', '10.99.0.1,10.99.0.33', '--yes']);
    assert.match(fs.readFileSync(fileOf(1), 'utf8'), /^server\.1=10\.99\.0\.51:/m);
    start([1]);
    await awaitServing([1]);
  });
});
