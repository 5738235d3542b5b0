import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigError } from '../../../../node/common/config/config-error.ts';
import { loadConfig } from '../../../../node/common/config/load-config.ts';
import type { HostConfig } from '../../../../node/common/config/peer-config.ts';

function loadHostConfig(...lines: readonly string[]): HostConfig {
  const text = ['dataDir=/data', ...lines].join('\n');
  return loadConfig(text, { file: 'zoo.cfg', readText: () => undefined }).config.host;
}

test('the host agent has a default port, and shuts down its board with systemd', () => {
  assert.deepEqual(loadHostConfig(), {
    agent: 'always',
    port: 4888,
    poweroff: ['systemctl', 'poweroff'],
  });
  const custom = loadHostConfig(
    'picket.host.agent=auto',
    'picket.host.port=4999',
    'picket.host.poweroff=sudo  /sbin/poweroff',
  );
  assert.deepEqual(custom, { agent: 'auto', port: 4999, poweroff: ['sudo', '/sbin/poweroff'] });
});

test('trial mode has no poweroff command unless one is configured', () => {
  assert.deepEqual(loadHostConfig('picket.trial=true').poweroff, []);
  const configured = loadHostConfig('picket.trial=true', 'picket.host.poweroff=true');
  assert.deepEqual(configured.poweroff, ['true']);
});

test('a port without a cluster key causes a warning', () => {
  const text = 'dataDir=/data\npicket.host.port=4999';
  const { warnings } = loadConfig(text, { file: 'zoo.cfg', readText: () => undefined });
  assert.ok(warnings.some((it) => /host\.port: has no effect without picket\.cluster/.test(it)));
});

test('a port conflict is an error if the port is configured, and a warning for the default', () => {
  const load = (...lines: readonly string[]): readonly string[] => {
    const head = ['dataDir=/data', 'picket.cluster.keyFile=/key', 'server.1=a:2888:3888'];
    const text = [...head, 'server.2=b:2888:3888', ...lines].join('\n');
    const files = new Map([
      ['/data/myid', '1'],
      ['/key', 'a secret of the cluster'],
    ]);
    return loadConfig(text, { file: 'zoo.cfg', readText: (file) => files.get(file) }).warnings;
  };
  for (const port of [2181, 2888, 3888]) {
    const loadConflicting = () => load('clientPort=2181', `picket.host.port=${port}`);
    assert.throws(
      loadConflicting,
      /picket\.host\.port=\d+: is also the client, quorum or election port/,
    );
  }
  assert.ok(
    load('clientPort=4888').some((it) =>
      /host\.port: defaults to 4888, which is also the cl/.test(it),
    ),
  );
  assert.ok(!load('clientPort=2181').some((it) => /host\.port/.test(it)));
  const warnings = load('clientPort=2181', 'secureClientPort=4999', 'picket.host.port=4999');
  assert.match(warnings.join('\n'), /secureClientPort: is also the host agent's port/);
});

test('invalid values are rejected', () => {
  for (const [line, problem] of [
    ['picket.host.port=0', /picket\.host\.port=0: must be a port from 1 to 65535/],
    ['picket.host.poweroff=', /must be a program with its arguments, like systemctl poweroff/],
  ] as const) {
    assert.throws(
      () => loadHostConfig(line),
      (error) => error instanceof ConfigError && problem.test(error.message),
    );
  }
});
