import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { loadConfigFile } from '../../../../node/common/config/load-config.ts';
import { loadOrCreateLogin } from '../../../../node/tools/cli/up/login.ts';
import { describeExit } from '../../../../node/tools/cli/up/messages.ts';
import { generateZooCfg, makePlan } from '../../../../node/tools/cli/up/plan.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const ARGUMENTS = { peers: 3, dir: '.picket', basePort: 2181 };

test('the default base port yields the default ports', () => {
  const plan = makePlan(ARGUMENTS);
  assert.equal(plan.connectString, '127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183');
  assert.deepEqual(
    plan.ports.map(({ port }) => port).join(' '),
    '1883 2181 2888 3888 8080 2058 2182 2889 3889 8081 2057 2183 2890 3890 8082 2056 9001',
  );
});

test('ensembles with different base ports do not collide', () => {
  const ports = [2181, 2191, 12_181].flatMap((basePort) =>
    makePlan({ ...ARGUMENTS, peers: 7, basePort }).ports.map(({ port }) => port),
  );
  assert.equal(new Set(ports).size, ports.length);
});

test('invalid options are rejected by name', () => {
  for (const peers of [0, 8, 1.5]) {
    assert.throws(() => makePlan({ ...ARGUMENTS, peers }), /--peers .* try 3 or 5/);
  }
  for (const basePort of [80, 1321, 64_000, 2181.5]) {
    assert.throws(() => makePlan({ ...ARGUMENTS, basePort }), /--base-port .* try 2181/);
  }
});

test('the server reads the generated configuration without warnings, in any directory', () => {
  const root = tempDir();
  const dir = path.join(root, 'a \u00e9\u6f22#=b\\users\\new');
  for (const peers of [1, 3, 5]) {
    const plan = makePlan({ ...ARGUMENTS, dir, peers });
    for (const server of plan.peers) {
      fs.mkdirSync(server.dataDir, { recursive: true });
      fs.writeFileSync(path.join(server.dataDir, 'myid'), `${server.sid}\n`);
      fs.writeFileSync(
        server.configFile,
        generateZooCfg(plan, server, loadOrCreateLogin(dir).digest),
      );
      const { config, warnings } = loadConfigFile(server.configFile);
      assert.deepEqual(warnings, []);
      assert.ok(config.mqtt?.publishesLocks);
      assert.deepEqual(
        [config.sid, config.dataDir, config.mode, config.servers.length, config.mqtt?.url],
        [
          server.sid,
          server.dataDir,
          peers === 1 ? 'standalone' : 'replicated',
          peers === 1 ? 0 : peers,
          'mqtt://127.0.0.1:1883',
        ],
      );
    }
  }
});

test('describes how a process exited', () => {
  assert.equal(describeExit({ code: null, signal: 'SIGKILL' }), 'was killed by SIGKILL');
  assert.match(
    describeExit({ code: 22, signal: null }),
    /exited with code 22 \(another process is using/,
  );
  assert.equal(describeExit({ code: 99, signal: null }), 'exited with code 99');
});
