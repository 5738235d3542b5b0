/** Reconfiguration together with ZooKeeper servers. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { digestUser } from '../../../node/tools/lab/clients/identity.ts';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { ApacheEnsemble, apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import {
  type Ensemble,
  type EnsembleServer,
  logsOf,
  serverLines,
} from '../../helpers/servers/ensemble.ts';
import { claimMembers, PicketEnsemble } from '../../helpers/servers/picket.ts';
import {
  connectSuperUser,
  linesOf,
  RECONFIG_LINES,
  readVoters,
  SUPER_LOGIN,
} from '../../helpers/servers/reconfigurable.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 90_000;
const skip = apacheUnavailableReason() ?? false;
const APACHE_OPTIONS = {
  config: ['reconfigEnabled=true'],
  jvmFlags: [`-Dzookeeper.DigestAuthenticationProvider.superDigest=${digestUser(SUPER_LOGIN)}`],
};

/** Servers 1 and 2 run ZooKeeper, 3 and 4 Picket. */
class Mixed {
  private readonly apache: Ensemble;
  private readonly picket: Ensemble;

  static async start(context: TestContext, lines: readonly string[]): Promise<Mixed> {
    const members = await claimMembers(2, 3);
    const apache = await ApacheEnsemble.start(2, {
      ...APACHE_OPTIONS,
      jvmFlags: [...APACHE_OPTIONS.jvmFlags, ...lines.map((line) => `-Dzookeeper.${line}`)],
      foreign: members,
      wait: false,
    });
    context.after(() => apache.stop());
    const picket = await PicketEnsemble.start(2, {
      members,
      foreign: apache.servers,
      config: [...RECONFIG_LINES, ...lines],
      hasBootstrapMarker: true,
      wait: false,
    });
    context.after(() => picket.stop());
    const mixed = new Mixed(apache, picket);
    await mixed.awaitLeader([1, 2, 3, 4]);
    return mixed;
  }

  private constructor(apache: Ensemble, picket: Ensemble) {
    this.apache = apache;
    this.picket = picket;
  }

  of(sid: number): Ensemble {
    return sid <= 2 ? this.apache : this.picket;
  }

  server(sid: number, observer = false): EnsembleServer {
    return { ...this.of(sid).server(sid), observer };
  }

  /** Waits until all servers serve under one of `sids`. */
  awaitLeader(sids: readonly number[]): Promise<number> {
    return until(`one of ${sids} to lead`, WAIT_MS, async () => {
      const modes = await Promise.all([1, 2, 3, 4].map((sid) => this.of(sid).mode(sid)));
      return !modes.includes(undefined) && sids.find((sid) => modes[sid - 1] === 'leader');
    });
  }

  get logs(): string {
    const lines = `${logsOf(this.apache, 300)}\n${logsOf(this.picket, 20)}`.split('\n');
    return lines.filter((line) => !line.includes('srvr command')).join('\n');
  }

  async withClient<T>(sid: number, work: (client: ZooKeeperClient) => Promise<T>): Promise<T> {
    const client = await connectSuperUser(this.of(sid), sid);
    return await work(client).finally(() => client.close());
  }

  /**
   * Sends the list through server `via`, and waits until every server has it. Returns the leader.
   */
  async change(
    via: number,
    voters: readonly number[],
    observers: readonly number[] = [],
  ): Promise<number> {
    const servers = [
      ...voters.map((sid) => this.server(sid)),
      ...observers.map((sid) => this.server(sid, true)),
    ];
    await until(`the voters ${voters}`, WAIT_MS, () =>
      this.withClient(via, async (client) => {
        const configVersion = (await client.getConfig()).stat.mzxid;
        return await client.reconfig({ newMembers: linesOf(servers), configVersion });
      }).catch((error: Error) => {
        // A ZooKeeper server that must change its leader or role may drop the connection first.
        if (/^(ConnectionLoss|NewConfigNoQuorum)$/.test(error.name)) return false;
        throw error;
      }),
    );
    for (const sid of [1, 2, 3, 4]) {
      await until(`server ${sid} to have the voters ${voters}`, WAIT_MS, async () => {
        const actual = await this.withClient(sid, readVoters).catch(() => []);
        const isObserving = (await this.of(sid).mode(sid)) === 'observer';
        return `${actual}` === `${voters}` && isObserving === observers.includes(sid);
      });
    }
    return await this.awaitLeader(voters);
  }
}

function mixedTest(
  name: string,
  lines: readonly string[],
  body: (mixed: Mixed) => Promise<void>,
): void {
  test(name, { skip }, async (context) => {
    const mixed = await Mixed.start(context, lines);
    await body(mixed).catch((error: Error) => assert.fail(`${error.stack}\n${mixed.logs}`));
  });
}

mixedTest('either kind of leader hands the ensemble to the other kind', [], async (mixed) => {
  await mixed.change(3, [1, 2]);
  await mixed.change(4, [1, 2, 3], [4]);
  await mixed.change(1, [1, 2, 3, 4]);
  await mixed.change(3, [3, 4]);
  await mixed.change(1, [2, 3, 4], [1]);
  await mixed.change(2, [1, 2, 3, 4]);
  await mixed.change(3, [1, 2]);
});

mixedTest(
  'ZooKeeper follows lines with several addresses',
  ['multiAddress.enabled=true'],
  async (mixed) => {
    await mixed.change(3, [3, 4]);
    const leader = await mixed.change(3, [1, 2, 3, 4]);
    const [quorum, election, client] = await claimPorts(3);
    const addresses = `127.0.0.1:${quorum}:${election}|127.0.0.2:${quorum}:${election}`;
    const line = `server.9=${addresses}:observer;127.0.0.1:${client}`;
    await mixed.withClient(leader, (admin) => admin.reconfig({ joiningServers: line }));
    // `conf` prints what the server has parsed.
    await until('ZooKeeper to list both addresses', WAIT_MS, async () =>
      (await fourLetter(mixed.server(1).clientPort, 'conf')).includes(addresses),
    );
    const { data } = await mixed.withClient(leader, (admin) =>
      admin.reconfig({ leavingServers: '4' }),
    );
    assert.ok(
      Buffer.from(data ?? [])
        .toString()
        .includes(`${line}\n`),
    );
  },
);

mixedTest('Picket helps ZooKeeper complete a change that it never logged', [], async (mixed) => {
  await mixed.change(3, [1, 2]);
  const { mzxid } = await mixed.withClient(1, async (admin) => (await admin.getConfig()).stat);
  // What a crash between ZooKeeper's two writes leaves behind. The new quorum needs a Picket server.
  const lines = serverLines(
    [1, 2, 3, 4].map((sid) => mixed.server(sid)),
    true,
  );
  const text = [...lines, `version=${(mzxid + 1000).toString(16)}`, ''].join('\n');
  for (const sid of [1, 2]) await mixed.of(sid).kill(sid);
  for (const sid of [1, 2]) {
    fs.writeFileSync(path.join(mixed.server(sid).dir, 'zoo.cfg.dynamic.next'), text);
    await mixed.of(sid).restart(sid, false);
  }
  await mixed.awaitLeader([1, 2, 3, 4]);
  for (const sid of [3, 4]) assert.deepEqual(await mixed.withClient(sid, readVoters), [1, 2, 3, 4]);
});
