/** ZooKeeper's clients on the secure port, and stores and names compared with Java's. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { formatName } from '../../../node/common/tls/names.ts';
import { Prng } from '../../../node/core/prng.ts';
import { JARS } from '../../../node/tools/lab/boards/local/apache-server.ts';
import { apacheClassPath, SMALL_JVM } from '../../helpers/apache/apache.ts';
import {
  interopTest,
  PROGRAMS_DIR,
  startKazoo,
  withEnsemble,
} from '../../helpers/interop/harness.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { Program, run } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { createCertificates } from '../../helpers/tls/certificates.ts';
import { assertStoresAgree, encodeName, randomName, STORES_DIR } from '../../helpers/tls/stores.ts';

interopTest('stores that keytool and OpenSSL make today are read', ['zookeeper'], async () => {
  const directory = tempDir();
  await run('sh', [path.join(STORES_DIR, 'make.sh')], { cwd: directory });
  await assertStoresAgree(directory);
});

// Curator's entry includes the compiler that runs a source file.
interopTest('x509 ids are the names that Java prints', ['curator'], async () => {
  const names = Array.from({ length: 3000 }, (_, seed) => encodeName(randomName(new Prng(seed))));
  const java = new Program('java', [...SMALL_JVM, path.join(PROGRAMS_DIR, 'PrintNames.java')]);
  java.write(names.map((name) => `${name.toString('hex')}\n`).join(''));
  java.closeInput();
  const lines = (await java.awaitSuccess()).split('\n');
  for (const [seed, name] of names.entries()) {
    assert.equal(
      formatName(name),
      Buffer.from(lines[seed] ?? '', 'hex').toString(),
      `seed ${seed}`,
    );
  }
});

interopTest('the Java clients and kazoo use client TLS', ['zookeeper', 'kazoo'], async () => {
  const { boardCa, client, clientProperties, storeLines } = await createCertificates();
  const [securePort] = await claimPorts(1);
  const address = `127.0.0.1:${securePort}`;
  const config = [
    ...[`secureClientPort=${securePort}`, 'secureClientPortAddress=127.0.0.1'],
    ...['client.portUnification=true', ...storeLines()],
  ];
  await withEnsemble(PicketEnsemble.start(1, { config }), async ({ connectString }) => {
    const zkCli = (classPath: string, server: string, ...command: string[]): Promise<string> =>
      run('java', [
        ...[...SMALL_JVM, '-cp', classPath, 'org.apache.zookeeper.ZooKeeperMain'],
        ...['-client-configuration', clientProperties(), '-server', server, ...command],
      ]);
    // Debian's client is 3.8, which speaks TLS 1.2.
    await zkCli(JARS.join(path.delimiter), address, 'create', '/java', 'private', 'auth::cdrwa');
    const acl = await zkCli(apacheClassPath(), connectString, 'getAcl', '/java');
    assert.match(acl, /^'x509,'CN=client$/m);
    const kazoo = startKazoo(
      'kazoo_tls.py',
      address,
      boardCa.file,
      client.certFile,
      client.keyFile,
    );
    assert.match(await kazoo.awaitSuccess(), /^owner x509:CN=client$/m);
  });
});
