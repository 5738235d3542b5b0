/** The suite `audit`, with the real npm and a mock registry. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { Program } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const MAIN = path.join(import.meta.dirname, 'main.js');
const BULK = '/-/npm/v1/security/advisories/bulk';

/** All versions of the `vulnerable` packages have an advisory. Without them, nothing is audited. */
async function audit(vulnerable?: readonly string[], settings: Record<string, string> = {}) {
  const registry = http.createServer(async (request, response) => {
    const body = await buffer(request);
    if (vulnerable === undefined || request.url !== BULK) return response.writeHead(404).end();
    const asked = JSON.parse(gunzipSync(body).toString());
    const advisories = vulnerable
      .filter((name) => name in asked)
      .map((name, id) => {
        const advisory = { id, title: 'A flaw', severity: 'low', vulnerable_versions: '*' };
        return [name, [{ ...advisory, url: `https://advisories.invalid/${id}` }]];
      });
    return response.end(JSON.stringify(Object.fromEntries(advisories)));
  });
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  const env = {
    npm_config_registry: `http://127.0.0.1:${(registry.address() as AddressInfo).port}`,
    npm_config_noproxy: '127.0.0.1',
    npm_config_cache: tempDir(),
    npm_config_loglevel: 'silent',
    npm_config_offline: 'false',
    npm_config_update_notifier: 'false',
    ...settings,
  };
  const program = new Program(process.execPath, [MAIN], { env });
  return await program.awaitExit(120_000).finally(() => registry.close());
}

test('the audit passes without advisories, and with those on tools only', async () => {
  for (const tools of [[], ['esbuild', 'typescript']]) {
    const { code, output } = await audit(['lodash', ...tools]);
    assert.match(output, /^Audited \d+ bundled packages\. Advisories: 0\.\n$/);
    assert.equal(code, 0);
  }
});

test('the audit fails for advisories on bundled packages', async () => {
  const { code, output } = await audit(['lodash', '@peculiar/x509', 'debug']);
  assert.match(output, /^@peculiar\/x509 \* \(low\): A flaw https:.*\ndebug .*\n.*Advisories: 2\./);
  assert.equal(code, 1);
});

for (const [condition, start, reason] of [
  ['the registry has no audit endpoint', () => audit(), /404/],
  ['the registry knows no advisories', () => audit([]), /missed the known advisory/],
  ['npm is offline', () => audit(['lodash'], { npm_config_offline: 'true' }), /missed the/],
] as const) {
  test(`the audit does not pass if ${condition}`, async () => {
    const { code, output } = await start();
    assert.match(output, reason);
    assert.match(output, /^NOT AUDITED: /m);
    assert.equal(code, 2);
  });
}
