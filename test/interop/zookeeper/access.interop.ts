/** The same zoo.cfg must grant the same access on ZooKeeper and on Picket. */
import assert from 'node:assert/strict';
import type { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { interopTest, withEnsemble } from '../../helpers/interop/harness.ts';
import type { Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';

const DIGEST = 'DigestAuthenticationProvider';
/** `geheim`, hashed by SHA-1 and by SHA-256. */
const SHA1 = `${DIGEST}.superDigest=super:4CwTK01Cpcq3wARRnmeuNO3K/U8=`;
const SHA256 = `${DIGEST}.superDigest=super:qD91EIkhWo8Z3m/lZycYPqlrg8F7+yDmBD1zYTjhBXM=`;
const CREATOR_ACL = [{ perms: 31, id: { scheme: 'auth', id: '' } }];

/** The outcome of each attempt: `yes` or the error name. */
async function probePermissions(ensemble: Ensemble): Promise<Readonly<Record<string, string>>> {
  const outcomes: Record<string, string> = {};
  const attempt = async (
    description: string,
    credentials: string | null,
    action: (client: ZooKeeperClient) => Promise<unknown>,
  ): Promise<void> => {
    const client = await connectClient(ensemble, [1]);
    try {
      if (credentials !== null) await client.addAuth('digest', credentials);
      await action(client);
      outcomes[description] = 'yes';
    } catch (error) {
      outcomes[description] = error instanceof Error ? error.message.replace(/ for .*/, '') : 'no';
    } finally {
      await client.close().catch(() => {});
    }
  };
  await attempt('anonymous exists', null, (it) => it.exists('/'));
  await attempt('an owner creates', 'ann:secret', (it) =>
    it.create('/own', '', { acl: CREATOR_ACL }),
  );
  await attempt('the owner reads', 'ann:secret', (it) => it.getData('/own'));
  await attempt('anonymous getData', null, (it) => it.getData('/own'));
  await attempt('the superuser reads', 'super:geheim', (it) => it.getData('/own'));
  return outcomes;
}

const CONFIGS: Readonly<Record<string, readonly string[]>> = {
  'default settings': [SHA1],
  'skipACL=yes': ['skipACL=yes'],
  'skipACL=true': ['skipACL=true'],
  'skipACL with the zookeeper. prefix': ['zookeeper.skipACL=yes'],
  'digests are SHA-256': [`${DIGEST}.digestAlg=SHA-256`, SHA256],
  'the superuser has another hash': [`${DIGEST}.digestAlg=SHA-256`, SHA1],
  'digests are off': [`${DIGEST}.enabled=false`, SHA1],
  'a boolean set to yes': ['sessionRequireClientSASLAuth=yes', SHA1],
  'ip authentication is enforced': ['enforce.auth.enabled=true', 'enforce.auth.schemes=ip', SHA1],
};

for (const [description, config] of Object.entries(CONFIGS)) {
  interopTest(`access: ${description}`, ['zookeeper'], async () => {
    const outcomes: unknown[] = [];
    for (const pendingEnsemble of [
      ApacheEnsemble.start(1, { config }),
      PicketEnsemble.start(1, { config }),
    ]) {
      await withEnsemble(
        pendingEnsemble,
        async (it) => void outcomes.push(await probePermissions(it)),
      );
    }
    assert.deepEqual(outcomes[1], outcomes[0]);
  });
}
