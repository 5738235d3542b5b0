/** `picket check` beside a running ZooKeeper server, whose flags are in no file. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { runPicket } from '../../helpers/commands/run-picket.ts';
import { interopTest, onApache, withEnsemble } from '../../helpers/interop/harness.ts';

if (!onApache) {
  interopTest('picket check names the flags of the running server', ['zookeeper'], async () => {
    const jvmFlags = ['-Dzookeeper.sessionRequireClientSASLAuth=false', '-Djute.maxbuffer=2000000'];
    await withEnsemble(ApacheEnsemble.start(1, { jvmFlags }), async (ensemble) => {
      const { output } = await runPicket(['check', path.join(ensemble.server(1).dir, 'zoo.cfg')]);
      assert.match(output, new RegExp(`process ${ensemble.pid(1)}.*add jute.maxbuffer=2000000 `));
      assert.match(output, /add enforceQuota=false /);
      assert.doesNotMatch(output, /anonymous clients|no such setting/);
    });
  });
}
