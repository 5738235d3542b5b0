/** The keys for client logins: a server refuses to start rather than admit or lock out everyone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { LOGIN_MODULE } from '../../../helpers/clients/login-client.ts';

const JAAS = 'picket.sasl.jaasFile=jaas.conf';
const ENFORCE = 'enforce.auth.enabled=true\nenforce.auth.schemes=';
const USERS = `Server { ${LOGIN_MODULE} user_bob="secret"; };`;

function load(lines: string, jaas = USERS) {
  const readText = (file: string) => (file === 'jaas.conf' ? jaas : undefined);
  return loadConfig(`dataDir=/d\nclientPort=2181\n${lines}`, { file: 'zoo.cfg', readText });
}

test('the required schemes are those that a client can use', () => {
  for (const [lines, schemes] of [
    [`${JAAS}\nzookeeper.sessionRequireClientSASLAuth=True`, ['sasl']],
    [`${JAAS}\nsessionRequireClientSASLAuth=true\n${ENFORCE}digest,ip`, ['sasl']],
    [`${JAAS}\n${ENFORCE}digest, sasl`, ['digest', 'sasl']],
    [`${ENFORCE}digest,x509`, ['digest']],
    [`${ENFORCE}sasl,ip`, []],
    [`${JAAS}\nenforce.auth.schemes=sasl`, []],
  ] as const) {
    assert.deepEqual(load(lines).config.logins.requiredSchemes, schemes, lines);
  }
});

test('a requirement that no client could meet, or an unusable JAAS file, prevents startup', () => {
  const kerberos = 'Server {\ncom.sun.security.auth.module.Krb5LoginModule required; };';
  for (const [lines, message, jaas] of [
    ['sessionRequireClientSASLAuth=true', /no client could log in without picket.sasl.jaasFile/],
    ['enforce.auth.enabled=true', /user add .* picket.access=closed .* enforce.auth.schemes=sasl /],
    [`${ENFORCE}SASL`, /not SASL/],
    [`${ENFORCE}x509`, /set secureClientPort/],
    [`${ENFORCE}digest\nDigestAuthenticationProvider.enabled=false`, /no client could log in/],
    [`${JAAS}\nsessionRequireClientSASLAuth=true`, /jaas.conf has no section Server/, ''],
    [`${JAAS}\nsasl.serverconfig=Rack`, /jaas.conf has no section Rack/],
    [JAAS, /zoo.cfg:3: picket.sasl.jaasFile: jaas.conf:2: .*Kerberos/, kerberos],
    ['picket.sasl.jaasFile=/nonexistent/jaas.conf', /does not exist/],
  ] as const) {
    assert.throws(() => load(lines, jaas), message);
  }
  assert.deepEqual(load(JAAS, '').warnings, []);
  assert.deepEqual(
    load(`${JAAS}\nsasl.serverconfig=Rack`, USERS.replace('Server', 'Rack')).warnings,
    [],
  );
});

test('a key without effect is explained, and superPassword is never quoted', () => {
  for (const [lines, message] of [
    ['superUser.2=bob', /superUser.2: has no effect without picket.sasl.jaasFile/],
    ['X509AuthenticationProvider.superUser=admin', /without secureClientPort.*such as CN=admin/s],
    ['ensembleAuthName=rack', /add authProvider.ensemble=/],
    ['java.security.auth.login.config=/etc/jaas.conf', /picket.sasl.jaasFile/],
    [`${JAAS}\nSASLAuthenticationProvider.superPassword="hunter2" # x`, /without user_super/],
  ] as const) {
    const warnings = load(lines).warnings.join('\n');
    assert.match(warnings, message);
    assert.doesNotMatch(warnings, /hunter2/);
  }
});
