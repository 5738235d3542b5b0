/** The same requests must produce the same audit lines on ZooKeeper and on Picket. */
import assert from 'node:assert/strict';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from '../../../node/core/tree/acl/acl.ts';
import { type AuditLine, readAuditLines } from '../../helpers/admin/audit.ts';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { interopTest, withEnsemble } from '../../helpers/interop/harness.ts';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

async function sendRequests(ensemble: Ensemble): Promise<void> {
  const client = await connectClient(ensemble, [1]);
  const create = { type: OpCode.create, data: null, acl: OPEN_ACL_UNSAFE, flags: 0, ttlMs: 0 };
  await client.create('/a', '');
  await client.addAuth('digest', 'bob:secret');
  await assert.rejects(client.create('/a', ''));
  await client.create('/a/s', '', { flags: CreateMode.persistentSequential });
  await client.create('/e', '', { flags: CreateMode.ephemeralSequential });
  await client.create('/c', '', { flags: CreateMode.container });
  await client.getData('/a');
  await client.setData('/a', 'x');
  await client.multi([
    { ...create, path: '/m' },
    { type: OpCode.check, path: '/m', version: 0 },
    { type: OpCode.setData, path: '/m', data: null, version: -1 },
    { type: OpCode.delete, path: '/m', version: -1 },
  ]);
  await assert.rejects(client.multi([{ type: OpCode.delete, path: '/m', version: -1 }]));
  await client.setAcl('/a', READ_ACL_UNSAFE);
  await assert.rejects(client.setAcl('/a', OPEN_ACL_UNSAFE));
  await assert.rejects(client.setData('/a', 'y'));
  await assert.rejects(client.delete('/a'));
  await client.delete('/c');
  await client.close();
  await ensemble.kill(1, 'SIGTERM');
}

function readApacheLines(ensemble: Ensemble): AuditLine[] {
  return [...ensemble.log(1, 10_000).matchAll(/AuditLogger\] (.*)/g)].map(([, line = '']) =>
    Object.fromEntries(line.split('\t').map((field) => field.split('='))),
  );
}

/** Session ids differ, and ZooKeeper lists the users in no particular order. */
function normalize({ session, user, ip, operation, znode, znode_type, acl, result }: AuditLine) {
  const caller = [session?.replace(/^0x[\da-f]+$/, 'id'), user?.split(',').sort(), ip];
  return JSON.stringify([...caller, operation, znode, znode_type, acl, result]);
}

interopTest('the audit log has the fields and operations of ZooKeeper', ['zookeeper'], async () => {
  const config = ['audit.enable=true'];
  let expected: string[] = [];
  await withEnsemble(ApacheEnsemble.start(1, { config }), async (apache) => {
    // ZooKeeper logs its start after it has begun to serve.
    await until('the first audit line', 60_000, () => readApacheLines(apache).length > 0);
    await sendRequests(apache);
    expected = readApacheLines(apache).map(normalize);
  });
  await withEnsemble(PicketEnsemble.start(1, { config }), async (picket) => {
    await sendRequests(picket);
    // Only Picket names the znode at which a multi failed.
    const lines = expected.map((line) =>
      line.replace('"multiOperation",null', '"multiOperation","/m"'),
    );
    assert.deepEqual(readAuditLines(picket).map(normalize), lines);
    assert.equal(expected.length, 18);
  });
});
