/**
 * Access to the AdminServer commands and the web UI under each configuration. Each server runs in a
 * separate network namespace, with the default port and a non-loopback address.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { describe, it, type TestContext } from 'node:test';
import { ADMIN_CONFIG, awaitAdminPort, SUPER_LOGIN } from '../../helpers/admin/admin-port.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

/**
 * The address of Home Assistant's supervisor, used as the non-loopback address. Local connections
 * to it also have it as their source address, so they look remote.
 */
const REMOTE = '172.30.32.2';
const LOCAL = '127.0.0.1';
const SET_UP = `ip link set lo up && ip address add ${REMOTE}/32 dev lo && exec "$@"`;
const UNSHARE = ['-n', 'sh', '-c', SET_UP, 'sh'];
const skip = spawnSync('unshare', [...UNSHARE, 'curl', '-V']).status !== 0 && 'needs root and curl';
const CLOSED = 0;

async function start(t: TestContext, ...lines: string[]) {
  const defaults = ADMIN_CONFIG.filter((line) => !line.startsWith('admin.serverPort'));
  const config = [...defaults, 'clientPortAddress=0.0.0.0', ...lines];
  const commandPrefix = () => ['unshare', ...UNSHARE];
  const ensemble = await PicketEnsemble.start(1, { config, commandPrefix, wait: false });
  t.after(() => ensemble.stop());
  await awaitAdminPort(ensemble, 1);
  const curl = (host: string, path: string, ...extraArgs: string[]): string => {
    const call = ['curl', '-si', '--noproxy', '*', ...extraArgs, `http://${host}:8080${path}`];
    return String(spawnSync('nsenter', ['-t', String(ensemble.pid(1)), '-n', ...call]).stdout);
  };
  await until('the server to start serving', 20_000, () =>
    curl(LOCAL, '/commands/ruok').includes(': null'),
  );
  const status = (...call: Parameters<typeof curl>) => Number(curl(...call).slice(9, 12));
  const probe = (host: string) => [status(host, '/commands/ruok'), status(host, '/')];
  return { curl, status, reach: probe, log: ensemble.log(1) };
}

describe('the commands and the web UI', { skip }, () => {
  it('listen on loopback by default, where the web UI rejects proxied requests', async (t) => {
    const { reach: probe, status, log } = await start(t);
    assert.deepEqual([...probe(LOCAL), ...probe(REMOTE)], [200, 200, CLOSED, CLOSED]);
    assert.equal(status(LOCAL, '/', '-H', 'Via: 1.1 proxy'), 404);
    assert.match(log, /the web UI is at http:\/\/127.0.0.1:8080\/ .*picket.page=read/);
  });

  it('admin.serverAddress exposes only the commands', async (t) => {
    const { reach: probe, status } = await start(t, `admin.serverAddress=${REMOTE}`);
    assert.deepEqual([...probe(LOCAL), ...probe(REMOTE)], [200, 200, 200, 404]);
    const backups = [REMOTE, LOCAL].map((host) =>
      status(host, '/commands/snap', '-u', SUPER_LOGIN),
    );
    assert.deepEqual(backups, [401, 200]);
  });

  it('picket.page exposes only the web UI', async (t) => {
    const { reach: probe, curl } = await start(t, 'picket.page=read');
    assert.deepEqual([...probe(LOCAL), ...probe(REMOTE)], [200, 200, 403, 200]);
    assert.match(curl(LOCAL, '/', '-X', 'DELETE', '-u', SUPER_LOGIN), /The web UI is read-only/);
    assert.match(curl(REMOTE, '/', '-H', 'X-Ingress-Path: /a'), /frame-ancestors 'self'/);
  });

  it('a local proxy can reach the web UI but not the commands', async (t) => {
    const { reach: probe, status } = await start(
      t,
      'picket.page=write',
      `admin.serverAddress=${LOCAL}`,
    );
    const proxied = ['/commands/dump', '/'].map((path) => status(LOCAL, path, '-H', 'Via: 1.1 a'));
    assert.deepEqual([...proxied, ...probe(REMOTE)], [403, 200, CLOSED, CLOSED]);
  });

  it('the web UI and backups can be disabled', async (t) => {
    const { reach: probe, status } = await start(
      t,
      'picket.page=off',
      'admin.snapshot.enabled=false',
    );
    assert.deepEqual(probe(LOCAL), [200, 404]);
    assert.equal(status(LOCAL, '/commands/snap', '-u', SUPER_LOGIN), 503);
  });
});
