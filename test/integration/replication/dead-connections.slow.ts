/** A real observer behind a router that pauses, and then forgets its connections. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { openSession, syncPath } from '../../helpers/clients/sync-probe.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { TcpProxy } from '../../helpers/net/tcp-proxy.ts';
import { claimMembers, PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

/** No timeout of the observer passes during the test, and the voters keep their leader. */
const PATIENT = {
  tickTimeMs: 1000,
  syncLimit: 240,
  config: ['maxSessionTimeout=240000', 'picket.clients.electionPatienceMs=60000'],
};
const READ = { type: OpCode.exists, path: '/', watch: false } as const;

class Router extends TcpProxy {
  /** The deliveries that wait for the end of a pause; null without one. */
  private held: (() => void)[] | null = null;

  route(port: number, serverPort: number): Promise<void> {
    return this.listen((client) => {
      const link = this.connect(client, serverPort);
      link.forward({
        onClientData: (chunk) => this.deliver(() => link.server.write(chunk)),
        onServerData: (chunk) => this.deliver(() => client.write(chunk)),
      });
    }, port);
  }

  pause(): void {
    this.held = [];
  }

  resume(): void {
    for (const delivery of this.held ?? []) delivery();
    this.held = null;
  }

  private deliver(delivery: () => void): void {
    if (this.held === null) delivery();
    else this.held.push(delivery);
  }
}

test('an observer stays through a pause, and rejoins if its connections die', async (t) => {
  const members = await claimMembers(3, 1, 1);
  const [voters, observers] = [members.slice(0, 2), members.slice(2)];
  const router = new Router();
  t.after(() => router.close());
  const routed = [];
  for (const voter of voters) {
    const [quorumPort = 0, electionPort = 0] = await claimPorts(2);
    await router.route(quorumPort, voter.quorumPort);
    await router.route(electionPort, voter.electionPort);
    routed.push({ ...voter, quorumPort, electionPort });
  }
  // A fixed timeout keeps a busy machine from causing an election.
  const config = [...PATIENT.config, 'picket.heartbeat.limitMs=20000'];
  const home = await PicketEnsemble.start(2, {
    ...PATIENT,
    config,
    members: voters,
    foreign: observers,
  });
  t.after(() => home.stop());
  const site = await PicketEnsemble.start(1, { ...PATIENT, members: observers, foreign: routed });
  t.after(() => site.stop());
  const client = await openSession(site.server(3));
  t.after(() => client.drop());
  const departures = () => site.log(3, 1000).match(/looking for a leader: leader.*/g) ?? [];
  // The leader relaxes the observer before its next periodic ping.
  const leaderLink = router.links.findLast((it) =>
    voters.some(({ quorumPort }) => quorumPort === it.serverPort),
  );
  for (const _ of [1, 2, 3]) {
    const bytes = leaderLink?.server.bytesRead ?? assert.fail();
    await until('a ping', 20_000, async () => leaderLink?.server.bytesRead !== bytes || undefined);
  }

  const linkCount = router.links.length;
  router.pause();
  await until('probes', 20_000, async () => router.links.length >= linkCount + 3 || undefined);
  assert.equal((await client.call(1, READ))?.err, ErrorCode.ok);
  router.resume();
  await syncPath(client);
  assert.deepEqual(departures(), []);

  for (const link of router.links) link.silence();
  await until('the verdict', 20_000, async () => departures()[0]);
  assert.match(departures().join(), /answers a new connection, but not this one/);
  await site.awaitServing();
  await syncPath(client);
});
