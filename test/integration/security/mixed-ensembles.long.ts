/** Protection between servers beside ZooKeeper, and with bad credentials. */
import assert from 'node:assert/strict';
import {
  APACHE_SID,
  assertEitherKindLeads,
  withSecuredMix,
} from '../../helpers/apache/secured-mixed.ts';
import { statusJson } from '../../helpers/commands/status-command.ts';
import { interopTest, withEnsemble } from '../../helpers/interop/harness.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import {
  awaitWaitReason,
  countLogLines,
  restartWith,
  saslLines,
  stageLines,
} from '../../helpers/servers/secured-ensemble.ts';
import { until } from '../../helpers/system/processes.ts';
import { createCertificates, EXPIRED } from '../../helpers/tls/certificates.ts';

const WAIT_MS = 60_000;
const certificates = await createCertificates();
const SSL_QUORUM = [...certificates.storeLines(), 'sslQuorum=true'];
const UNIFIED = [...certificates.storeLines(), 'portUnification=true'];

const MIXES = {
  'sslQuorum, with the cluster key at accept': [
    SSL_QUORUM,
    [...SSL_QUORUM, ...stageLines('accept')],
  ],
  'sslQuorum on Picket only, with portUnification': [UNIFIED, [...UNIFIED, 'sslQuorum=true']],
  'required SASL': [saslLines(3), saslLines(3)],
  'SASL logins from ZooKeeper only': [saslLines(2), saslLines(1)],
  'SASL logins from Picket only': [saslLines(1), saslLines(2)],
} as const;

for (const [name, [apache, picket]] of Object.entries(MIXES)) {
  interopTest(`either kind leads: ${name}`, ['zookeeper'], () =>
    withSecuredMix({ apache, picket }, assertEitherKindLeads),
  );
}

interopTest('accept works beside ZooKeeper, and prefer says why it does not', ['zookeeper'], () =>
  withSecuredMix({ apache: [], picket: stageLines('accept') }, async (picket, apache) => {
    await assertEitherKindLeads(picket, apache);
    await restartWith(picket, 2, stageLines('prefer'), false);
    await awaitWaitReason(picket, 2, /server 1: TLS with the cluster key is not accepted there/);
    assert.equal(await apache.mode(APACHE_SID), 'leader');
  }),
);

interopTest('require keeps ZooKeeper out, even with a certificate', ['zookeeper'], () => {
  const lines = { apache: SSL_QUORUM, picket: [...SSL_QUORUM, ...stageLines('require')] };
  return withSecuredMix(lines, async (picket, apache) => {
    await until('a refusal', WAIT_MS, () => countLogLines(picket, 2, /TLS without the cl/) > 0);
    assert.equal(await apache.mode(APACHE_SID), undefined);
    await picket.awaitServing();
  });
});

interopTest('a server with a bad certificate or password stays out', [], () => {
  const config = [...SSL_QUORUM, ...saslLines(3)];
  const start = PicketEnsemble.start(3, { config });
  return withEnsemble(start, async (ensemble) => {
    const { boardCa, storeLines } = certificates;
    const cases = [
      [
        storeLines(await boardCa.board('pi', { validity: EXPIRED })),
        /certificate expired .* date/,
        /CN=pi expired/,
      ],
      [
        storeLines(await boardCa.board('pi', { hosts: ['other'] })),
        /certificate is not valid for 127\.0\.0\.1, the host in server\.3/,
        /claims to be server 3/,
      ],
      [saslLines(3, 'guess'), /SASL failed: login rejected/, /wrong password/],
      [['sslQuorum=false'], /TLS is required there/, /it does not use TLS/],
    ] as const;
    for (const [lines, reason, refusal] of cases) {
      await restartWith(ensemble, 3, config);
      await restartWith(ensemble, 3, lines, false);
      await awaitWaitReason(ensemble, 3, reason);
      await until(`${refusal}`, WAIT_MS, () => countLogLines(ensemble, 1, refusal) > 0);
      assert.equal(await ensemble.mode(3), undefined);
      await ensemble.awaitServing([1, 2]);
    }
    const { boards } = await statusJson(ensemble.server(1).clientPort);
    assert.deepEqual([boards[0]?.clusterTls, boards[0]?.isEncrypted], ['off', true]);
  });
});
