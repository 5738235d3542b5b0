/** A mistaken value is refused with its own cause, but keeps no working server from starting. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readConfig } from '../../../../node/common/config/load-config.ts';
import { checkMqttOptions } from '../../../../node/tools/cli/up/external-broker.ts';
import type { UpOptions } from '../../../../node/tools/cli/up/plan.ts';
import { checkFile, isRefusedIfNew } from '../../../../node/tools/management/checks/judge.ts';

const ENSEMBLE = [
  'dataDir=/var/lib/picket',
  'clientPort=2181',
  'initLimit=10',
  'syncLimit=5',
  ...[1, 2, 3].map((it) => `server.${it}=10.0.0.${it}:2888:3888`),
  ...[1, 2, 3].map((it) => `picket.domain.${it}=site=home`),
];

async function judge(line: string): Promise<{ errors: string; refusals: string }> {
  const readText = (file: string) => (file.endsWith('myid') ? '1' : undefined);
  const read = readConfig([...ENSEMBLE, line].join('\n'), { file: 'zoo.cfg', readText });
  await checkFile(read);
  const [errors = '', refusals = ''] = [
    read.findings.problems,
    read.findings.warningDetails.filter(isRefusedIfNew),
  ].map((all) => all.flatMap((it) => (line.startsWith(`${it.key}=`) ? it.message : [])).join('\n'));
  return { errors, refusals };
}

const QUOTES = /^the quotes are read as part of the value; remove them$/m;

for (const [line, cause] of [
  ['picket.mqtt.url=mqtt://http://broker', /^has two schemes, mqtt:\/\/ and http:\/\//],
  ['picket.power.1=tasmota,topic=a,broker=mqtt://tcp://broker', /two schemes/],
  ['picket.leader.prefer="site=home"', QUOTES],
  ["picket.leader.prefer=site='home'", QUOTES],
  ['picket.domain.1="site=home"', QUOTES],
] as const)
  test(`${line} starts, but is refused as a change`, async () => {
    const { errors, refusals } = await judge(line);
    assert.equal(errors, '');
    assert.match(refusals, cause);
    assert.doesNotMatch(refusals, /no voter/);
  });

for (const [line, cause] of [
  ['picket.mqtt.url=mqtt://[fe80::1%eth0]:1883', /IPv6 zone/],
  ['picket.mqtt.url=mqtt://fd00::1', /brackets/],
  ['picket.power.1=tasmota,topic=a,broker=mqtt://[fe80::1%25eth0]', /IPv6 zone/],
] as const)
  test(`${line} is an error`, async () => assert.match((await judge(line)).errors, cause));

test('a URL in the path of a WebSocket proxy is no second scheme', async () => {
  const result = await judge('picket.mqtt.url=wss://[fd00::1]/to/mqtt://a%20b');
  assert.deepEqual(result, { errors: '', refusals: '' });
});

test('--mqtt names the same causes', () => {
  assert.throws(() => checkMqttOptions({ mqtt: 'mqtt://http://a' } as UpOptions), /two schemes/);
});
