/** The HTTP keys. Invalid `admin.*` values neither prevent startup nor expose a port. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';

function load(...lines: string[]) {
  const text = ['dataDir=/var/lib/z', 'clientPort=2181', ...lines].join('\n');
  const { config, warnings } = loadConfig(text, { file: 'zoo.cfg', readText: () => undefined });
  return { ...config.http, warnings: warnings.join('\n') };
}

describe('the HTTP keys', () => {
  it('fall back to the default for invalid admin.* values, with a warning', () => {
    const { admin } = load();
    assert.deepEqual([admin?.address, admin?.port, admin?.page], [undefined, 8080, 'local']);
    const keys = ['serverAddress', 'serverPort', 'commandURL', 'idleTimeout', 'x'];
    for (const key of [...keys, 'rateLimiterIntervalInMS']) {
      for (const value of ['', '/"><b>', '80 # why', '1.5']) {
        const loaded = load(`admin.${key}=${value}`);
        assert.deepEqual(loaded.admin, admin, `${key}=${value}`);
        assert.ok(loaded.warnings.includes(`admin.${key}`), `${key}=${value}`);
      }
    }
  });

  it("reject invalid values in Picket's own keys", () => {
    assert.deepEqual(load('picket.http.names=a.lan, b').names, ['a.lan', 'b']);
    assert.throws(() => load('picket.http.names=http://a.lan'), /without scheme or port/);
    assert.throws(() => load('picket.page=true'), /off, local, read or write/);
    assert.throws(() => load('picket.isos.port=70000'), /a port/);
  });
});
