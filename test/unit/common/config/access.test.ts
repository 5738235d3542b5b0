/**
 * Access control in zoo.cfg: the server grants the same rights as ZooKeeper or fewer, or does not
 * start. The hashes come from the main method of ZooKeeper's DigestAuthenticationProvider.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ConfigError } from '../../../../node/common/config/config-error.ts';
import { type LoadedConfig, loadConfig } from '../../../../node/common/config/load-config.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { addAuthenticatedIds } from '../../../../node/server/sessions/authentication.ts';

const STANDALONE = 'dataDir=/d\nclientPort=2181\n';
const ENSEMBLE = `${STANDALONE}initLimit=5\nsyncLimit=2
server.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=c:2888:3888\n`;

function load(lines: string, base = STANDALONE): LoadedConfig {
  const readText = (file: string) => (file === '/d/myid' ? '1' : undefined);
  return loadConfig(`${base}${lines}\n`, { file: 'zoo.cfg', readText, hostNames: [] });
}

/** The warnings for `lines`, which must be accepted. */
function warningsOf(lines: string, base = STANDALONE): string {
  return load(lines, base).warnings.join('\n');
}

function assertRejected(lines: string, message: RegExp, base = STANDALONE): void {
  assert.throws(
    () => load(lines, base),
    (error) => error instanceof ConfigError && message.test(error.message),
    lines,
  );
}

describe('skipACL', () => {
  it('disables ACLs only with the value yes', () => {
    const { config, warnings } = load('skipACL=yes');
    assert.equal(config.skipAcl, true);
    assert.match(warnings.join(), /skipACL: every client may read and change everything/);
    for (const value of ['true', 'YES', 'Yes', 'on', '1', 'false', '']) {
      const { config, warnings } = load(`skipACL=${value}`);
      assert.equal(config.skipAcl, false, value);
      const reason = 'only yes is recognized, so ACLs are checked';
      const message = `skipACL: ${value} has no effect: ${reason}`;
      assert.ok(warnings.join().includes(message), `${warnings}`);
    }
    assert.deepEqual(load('skipACL=no').warnings, []);
  });

  it('has no effect with the zookeeper. prefix', () => {
    const { config, warnings } = load('zookeeper.skipACL=yes');
    assert.equal(config.skipAcl, false);
    assert.match(warnings.join(), /zookeeper\.skipACL: .*ACLs are checked; write skipACL$/);
  });
});

describe('values that ZooKeeper compares with a single word', () => {
  it('have no effect unless they are exactly that word', () => {
    assert.equal(load('leaderServes=no').config.leaderServes, false);
    assert.deepEqual(load('leaderServes=yes\nforceSync=yes').warnings, []);
    for (const value of ['false', 'No', 'maybe']) {
      const { config, warnings } = load(`leaderServes=${value}\nforceSync=${value}`);
      assert.equal(config.leaderServes, true, value);
      assert.match(
        warnings.join(),
        /leaderServes: \w+ has no effect: only no is recognized, so the leader/,
      );
      assert.match(warnings.join(), /forceSync: has no effect: Picket always flushes/);
    }
  });

  it('enable a boolean key if they spell "true" in any case', () => {
    const { config, warnings } = load('enforceQuota=TRUE\nextendedTypesEnabled=yes');
    assert.deepEqual(
      [config.enforceQuota, config.extendedTypesEnabled, warnings],
      [true, true, []],
    );
    const other = load('enforceQuota=off\nextendedTypesEnabled=no\nreadonlymode.enabled=yes');
    assert.deepEqual(
      [other.config.enforceQuota, other.config.extendedTypesEnabled],
      [false, false],
    );
    assert.equal(other.config.readOnlyMode, false);
    assert.match(other.warnings.join('\n'), /enforceQuota: is treated as false, as in ZooKeeper/);
    assert.match(other.warnings.join('\n'), /readonlymode\.enabled: is treated as false/);
    assert.equal(other.warnings.length, 2);
  });
});

const HASHES: ReadonlyArray<readonly [algorithm: string, hash: string]> = [
  ['SHA1', '4CwTK01Cpcq3wARRnmeuNO3K/U8='],
  ['sha-1', '4CwTK01Cpcq3wARRnmeuNO3K/U8='],
  ['SHA-224', 'E9TiVDaLwsDKhYiIF6/HZY6Et6o/TTVunv5LKg=='],
  ['SHA-256', 'qD91EIkhWo8Z3m/lZycYPqlrg8F7+yDmBD1zYTjhBXM='],
  [
    'sha512',
    'xUdxPPqcGkQ0/gzcVrETfd4ZS8pZCVj+HKuikwiuNEEe+reG7qrlrwYcjKHvvDND2sWEy0w3WrQDSejz7Chx1w==',
  ],
  ['SHA-512/256', 'uf9Vem8Meh3f2FZlUPrh8uTdMAAeqjdG60Jb/QGsf1Q='],
  ['SHA3-256', 'lJ4TbzOrm1vn1neMtCbTJGIz8a+UAZmoOFJF2SdSb4Q='],
  ['MD5', '7nJvIDASL9UKuvjzFrJK6A=='],
];
const ALG = 'DigestAuthenticationProvider.digestAlg';
const SUPER = 'DigestAuthenticationProvider.superDigest';

describe('digest ids', () => {
  const password = { type: OpCode.auth, scheme: 'digest', auth: Buffer.from('super:geheim') };

  it('use the configured hash, as does the super user', () => {
    for (const [algorithm, hash] of HASHES) {
      for (const prefix of ['', 'zookeeper.']) {
        const lines = `${prefix}${ALG}=${algorithm}\n${prefix}${SUPER}=super:${hash}`;
        const { config, warnings } = load(lines);
        assert.deepEqual(warnings, []);
        const digest = { scheme: 'digest', id: `super:${hash}` };
        assert.deepEqual(addAuthenticatedIds([], password, config), [
          { scheme: 'super', id: '' },
          digest,
        ]);
      }
    }
  });

  it('require a hash that both Java and Node.js support', () => {
    assertRejected(
      `${ALG}=MD2`,
      /digestAlg=MD2: must be the hash algorithm of the digest ids .*SHA1, .*SHA-256/,
    );
    assertRejected(`${ALG}=SHA3_256`, /digestAlg=SHA3_256: must be/);
  });

  it('do not match a superDigest made with another hash, as in ZooKeeper', () => {
    const sha1 = `super:${HASHES[0]?.[1]}`;
    const { config, warnings } = load(`${ALG}=SHA-256\n${SUPER}=${sha1}`);
    assert.match(warnings.join(), /superDigest: is not a SHA-256 hash, so there is no super user/);
    assert.doesNotMatch(warnings.join(), /4CwTK/);
    assert.equal(addAuthenticatedIds([], password, config)?.length, 1);
  });

  it('can be disabled, unless the provider is listed explicitly', () => {
    const off = 'DigestAuthenticationProvider.enabled=false';
    for (const line of [off, 'DigestAuthenticationProvider.enabled=yes']) {
      const { config, warnings } = load(line);
      assert.match(warnings.join(), /enabled: is not true, so digest authentication is off/);
      assert.equal(addAuthenticatedIds([], password, config), null);
    }
    assert.deepEqual(load('DigestAuthenticationProvider.enabled=TRUE').warnings, []);
    const provider = 'org.apache.zookeeper.server.auth.DigestAuthenticationProvider';
    const withProvider = load(`${off}\nauthProvider.1=${provider}`);
    assert.deepEqual(withProvider.warnings, []);
    assert.equal(addAuthenticatedIds([], password, withProvider.config)?.length, 1);
  });
});

describe('protection between servers', () => {
  const SASL = ['enableSasl', 'learnerRequireSasl', 'serverRequireSasl'].map(
    (key) => `quorum.auth.${key}=true\n`,
  );

  it('prevents startup if a setting that demands it is incomplete', () => {
    const cases = [
      ['picket.cluster.tls=true', /must be off, accept, prefer or require/],
      ['picket.cluster.tls=accept', /needs the cluster key: set picket\.cluster\.keyFile/],
      ['sslQuorum=ture', /must be true or false/],
      ['sslQuorum=true\nssl.keyStore.location=/k', /needs ssl\.quorum\.keyStore\.location/],
      ['sslQuorum=true\nssl.quorum.keyStore.location=/k', /needs ssl\.quorum\.trustStore/],
      [`${SASL[1]}`, /learnerRequireSasl=true: needs quorum\.auth\.enableSasl=true/],
      [`${SASL[0]}${SASL[2]}`, /serverRequireSasl=true: needs quorum\.auth\.learnerRequireSasl/],
      [SASL.join(''), /needs a JAAS file: set picket\.sasl\.jaasFile/],
    ] as const;
    for (const [lines, message] of cases) assertRejected(lines, message, ENSEMBLE);
    assert.match(warningsOf(`${SASL[0]}`, ENSEMBLE), /enableSasl: has no effect without picket/);
  });

  it('needs the JAAS sections of its step, and refuses Kerberos', () => {
    const check = (steps: number, jaas: string): LoadedConfig =>
      loadConfig(`${ENSEMBLE}picket.sasl.jaasFile=/j\n${SASL.slice(0, steps).join('')}`, {
        file: 'zoo.cfg',
        readText: (file) => (file === '/j' ? jaas : '1'),
      });
    const server = 'QuorumServer { DigestLoginModule required user_a="b"; };';
    assert.equal(check(1, server).config.quorumSecurity.sasl, 'accept');
    assert.throws(() => check(1, ''), /has no section QuorumServer/);
    assert.throws(() => check(2, server), /has no section QuorumLearner/);
    assert.throws(() => check(1, 'QuorumServer { Krb5LoginModule required; };'), /Kerberos/);
  });
});

describe('a security setting that Picket does not support', () => {
  it('cannot be overridden by a prefixed key, in either order', () => {
    const key = 'sessionRequireClientSASLAuth';
    assertRejected(`${key}=true\nzookeeper.${key}=false`, /SASLAuth=true: no client could log in/);
    assertRejected(`zookeeper.${key}=false\n${key}=true`, /SASLAuth=true: no client could log in/);
    const { config, warnings } = load('skipACL=no\nzookeeper.skipACL=yes');
    assert.equal(config.skipAcl, false);
    assert.match(
      warnings.join(),
      /:3: skipACL: takes precedence; zookeeper\.skipACL on line 4 has no effect/,
    );
  });

  it('does not prevent startup if ZooKeeper would serve all clients', () => {
    const permissiveConfigs = [
      'sessionRequireClientSASLAuth=false',
      'sessionRequireClientSASLAuth=yes',
      'enforce.auth.enabled=False\nenforce.auth.schemes=sasl',
      'enforce.auth.enabled=true\nenforce.auth.schemes=sasl, ip',
      'sslQuorum=False',
      'portUnification=true',
      'quorum.auth.enableSasl=true\nquorum.auth.serverRequireSasl=false',
      'secureClientPort=2281\nssl.clientAuth=need\nclient.portUnification=true',
      'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
      'requireClientAuthScheme=sasl\njaasLoginRenew=3600000',
      'ensembleAuthName=prod',
    ];
    for (const lines of permissiveConfigs)
      for (const base of [STANDALONE, ENSEMBLE]) load(lines, base);
    // A standalone server has no server-to-server traffic.
    for (const key of ['sslQuorum', 'quorum.auth.learnerRequireSasl']) {
      assert.match(warningsOf(`${key}=true`), /has no effect on a standalone server/);
    }
  });

  it('causes a specific warning for each authentication provider', () => {
    const provider = 'authProvider.1=org.apache.zookeeper.server.auth.';
    assert.equal(warningsOf(`${provider}IPAuthenticationProvider`), '');
    assert.match(warningsOf(`${provider}SASLAuthenticationProvider`), /set picket\.sasl\.jaasFile/);
    assert.match(
      warningsOf('authProvider.ldap=org.example.Ldap'),
      /does not support custom providers/,
    );
    assert.match(
      warningsOf('enforce.auth.schemes=sasl'),
      /no effect without enforce\.auth\.enabled=true/,
    );
  });
});
