import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import { Logins } from '../../../../node/server/http/logins.ts';
import type { Source } from '../../../../node/server/http/source.ts';
import { ADMIN_CONFIG, SUPER_LOGIN } from '../../../helpers/admin/admin-port.ts';

const PLAIN: Source = {
  remote: '192.0.2.7',
  isProxied: false,
  isLoopback: false,
  isIngress: false,
  tls: null,
  subject: null,
};
const SECURE = {
  ...PLAIN,
  tls: { subject: null, isInPortTrustStore: false, isOwnName: () => false },
};

function loginsWith(...lines: string[]): Logins {
  const text = ['dataDir=/d', 'clientPort=2181', ...ADMIN_CONFIG, ...lines].join('\n');
  const { config } = loadConfig(text, { file: 'zoo.cfg' });
  return new Logins({ config, timers: { nowMs: () => 0 }, isInAnyAcl: () => false });
}

test('a remote super user can log in over HTTPS, but not in plain or through a proxy', () => {
  const logIn = (source: Source) => loginsWith().authenticate(source, `digest ${SUPER_LOGIN}`);
  assert.equal(logIn(SECURE).isSuper, true);
  assert.throws(() => logIn(PLAIN), { status: 401 });
  assert.throws(() => logIn({ ...SECURE, isProxied: true }), { status: 401 });
});

test('a certificate meets enforce.auth, and does not excuse a wrong password', () => {
  const required = ['enforce.auth.enabled=true', 'enforce.auth.schemes=x509'];
  const logins = loginsWith('admin.forceHttps=true', ...required);
  const certified = { ...SECURE, subject: 'CN=app' };
  assert.equal(logins.authenticate(certified, undefined).user, 'CN=app');
  assert.throws(() => logins.authenticate(SECURE, undefined), /x509 login/);
  assert.throws(() => logins.authenticate(certified, 'digest app:guess'), /Wrong user or password/);
});
