/** Protection between servers, checked with outside software: ZooKeeper and tcpdump. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { assertEitherKindLeads, withSecuredMix } from '../../helpers/apache/secured-mixed.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { interopTest, withEnsemble } from '../../helpers/interop/harness.ts';
import { RawSocket } from '../../helpers/net/raw-sockets.ts';
import { awaitEqualZxids, awaitLeader, type Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { saslLines, stageLines } from '../../helpers/servers/secured-ensemble.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { createCertificates } from '../../helpers/tls/certificates.ts';

const WAIT_MS = 30_000;
const SECRET = 'data-of-a-znode';

interopTest('sslQuorum and SASL with either kind leading', ['zookeeper'], async () => {
  const stores = (await createCertificates()).storeLines();
  const lines = [...stores, 'sslQuorum=true', ...saslLines(3)];
  await withSecuredMix({ apache: lines, picket: lines }, assertEitherKindLeads);
});

/** The packets on the election and quorum ports of `sids` while `action` runs. */
async function capture(
  ensemble: Ensemble,
  sids: number[],
  action: () => Promise<void>,
): Promise<string> {
  const servers = sids.map((sid) => ensemble.server(sid));
  const ports = servers.flatMap(({ quorumPort, electionPort }) => [quorumPort, electionPort]);
  const dir = tempDir();
  const file = path.join(dir, 'capture');
  const filter = ports.map((port) => `port ${port}`).join(' or ');
  const options = ['-i', 'lo', '-n', '-U', '--immediate-mode', '-B', '32768', '-Z', 'root'];
  const tcpdump = new Program('tcpdump', [...options, '-w', file, filter]);
  await tcpdump.waitFor(/listening on/);
  await action();
  // Packets are saved in order, so everything before this marker is in the file.
  const marker = await RawSocket.connect(servers[0]?.electionPort ?? 0);
  marker.socket.end('end-of-capture');
  return await until('the end of the capture', WAIT_MS, () => {
    const packets = fs.readFileSync(file, 'latin1');
    return packets.includes('end-of-capture') && packets;
  });
}

for (const stage of ['off', 'require']) {
  const isClear = stage === 'off';
  const name = `a capture with ${stage} shows ${isClear ? 'the' : 'no'} znode data`;
  const config = [...STABLE_LEADER, ...stageLines(stage)];
  interopTest(name, ['tcpdump'], (t) =>
    withEnsemble(PicketEnsemble.start(3, { config }), async (ensemble) => {
      const leader = await awaitLeader(ensemble);
      const survivors = [1, 2, 3].filter((sid) => sid !== leader);
      const failover = await capture(ensemble, survivors, async () => {
        await ensemble.kill(leader);
        await ensemble.awaitServing([await awaitLeader(ensemble, leader), ...survivors]);
      });
      const handshakes = failover.split('picket-cluster-key/').length - 1;
      t.diagnostic(`TLS handshakes during the failover: ${handshakes}`);
      assert.equal(handshakes === 0, isClear);
      const packets = await capture(ensemble, [1, 2, 3], async () => {
        const client = await connectClient(ensemble, survivors);
        await client.create('/path-of-a-znode', SECRET);
        await client.close();
        // A server with an empty disk gets the whole tree.
        const dataDir = path.join(ensemble.server(leader).dir, 'data');
        for (const entry of fs.readdirSync(dataDir))
          if (entry !== 'myid') fs.rmSync(path.join(dataDir, entry), { recursive: true });
        await ensemble.restart(leader);
        await awaitEqualZxids(ensemble);
      });
      assert.equal(packets.includes(SECRET), isClear);
      assert.equal(packets.includes('path-of-a-znode'), isClear);
    }),
  );
}
