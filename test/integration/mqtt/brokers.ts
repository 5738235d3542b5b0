/**
 * Repeats the tests that use mosquitto with conda-forge's newer one, and with MQTT 3.1.1. CI runs
 * them only with the system's mosquitto and MQTT 5.
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { TESTS_DIR } from '../../helpers/runner/test-files.ts';

const EITHER_VERSION = ['cursor', 'limits', 'mosquitto', 'shared-broker'];
const RUNS = [
  ['conda', '5', ['integration/mqtt/']],
  ['conda', '3.1.1', EITHER_VERSION.map((it) => `integration/mqtt/${it}`)],
  ['system', '3.1.1', EITHER_VERSION.map((it) => `integration/mqtt/${it}`)],
] as const;

for (const [mosquitto, version, parts] of RUNS) {
  process.stdout.write(`mosquitto: ${mosquitto}, MQTT ${version}\n`);
  const { status } = spawnSync(process.execPath, [path.join(TESTS_DIR, 'run.js'), ...parts], {
    stdio: 'inherit',
    env: { ...process.env, PICKET_MOSQUITTO: mosquitto, PICKET_MQTT_VERSION: version },
  });
  if (status !== 0) process.exitCode = 1;
}
