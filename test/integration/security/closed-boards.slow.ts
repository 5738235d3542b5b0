/** Whose programs and servers a closed ensemble without a cluster key admits, on a real network. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hostLines, LateBoard, namespacesSkipReason } from '../../helpers/net/late-boards.ts';

const SIDS = [1, 2, 3];
const LINES = [
  ...SIDS.map((sid) => `server.${sid}=board${sid}:2888:3888`),
  'reconfigEnabled=true',
  'admin.enableServer=false',
];
const REFUSED = /does not admit this machine/;
const get = (host: string) => ['get', '/znode', '--server', `${host}:2181`];

test('boards are admitted at their current addresses', {
  skip: namespacesSkipReason(),
}, async (t) => {
  const one = await LateBoard.create();
  const create = () => LateBoard.create(one);
  const [two, three, stranger] = await Promise.all([create(), create(), create()]);
  const all = [one, two, three, stranger];
  t.after(() => Promise.all(all.map((board) => board.remove())));
  const setHosts = (numbers: number[]): void => {
    const lines = numbers.flatMap((number, i) => hostLines(`board${i + 1}`, number));
    for (const board of all) board.setHosts(lines);
  };
  setHosts(SIDS);
  await Promise.all(all.map((board, i) => board.assignAddresses(i + 1)));
  for (const sid of SIDS) all[sid - 1]?.configure(sid, [...LINES, 'picket.access=closed']);
  const serve = (board: LateBoard) => board.picket(['server', board.home.configFile]);
  const servers = [one, two, three].map(serve);
  await one.awaitOutput(['set', '/znode', 'private'], /^ ?$/);
  await three.awaitOutput(get('10.99.0.1'), /^private/);

  await t.test("a board's programs stay admitted while its server is down", async () => {
    await servers[2]?.stop();
    for (const host of ['10.99.0.1', '[fd99::2]']) await three.awaitOutput(get(host), /^private/);
    assert.match(await stranger.output(get('[fd99::2]')), REFUSED);
  });

  await t.test("a stranger's observer gets nothing", async () => {
    stranger.configure(9, [...LINES, 'server.9=10.99.0.4:2888:3888:observer']);
    const observer = serve(stranger);
    for (const server of servers.slice(0, 2)) await server.waitFor(/refused a server at 10.99.0.4/);
    assert.match(await stranger.sendFourLetterWord('srvr'), /not currently serving/);
    await observer.stop();
  });

  await t.test('a new lease replaces the old one', async () => {
    await three.assignAddresses(13);
    await stranger.assignAddresses(3);
    for (const board of [one, two]) await board.sh('ip neighbour flush all');
    setHosts([1, 2, 13]);
    servers[2] = serve(three);
    await three.awaitOutput(get('[fd99::1]'), /^private/);
    assert.match(await stranger.output(get('10.99.0.1')), REFUSED);
  });

  await t.test('a former member is refused', async () => {
    const remove = ['members', 'remove', '3', '--force', '--config', one.home.configFile];
    await one.picket(remove).awaitSuccess();
    await three.awaitOutput(get('10.99.0.2'), REFUSED);
    await three.awaitOutput(['4lw', 'srvr'], /not currently serving/);
  });

  await t.test("`subnet` allows the founder's networks", async () => {
    const keys = ['admin.enableServer=false', 'picket.access=new', 'picket.access.founding=subnet'];
    const founder = await create();
    all.push(founder);
    await founder.assignAddresses(5);
    founder.configure(1, keys);
    serve(founder);
    const list = ['allow', '--json', '--config', founder.home.configFile];
    await founder.awaitOutput(list, /"allowed": ?\[ ?"10.99.0.0\/24", ?"fd99::\/64" ?\]/);
  });
});
