/** What the manual says about the OSGi example, with each framework in its own process. */
import assert from 'node:assert/strict';
import { type Program, until } from '../../helpers/system/processes.ts';
import {
  applicationTest,
  killLeaders,
  newLines,
  START_TIMEOUT_MS,
  STEP_TIMEOUT_MS,
  type Trial,
} from './maven-application.ts';

const ENDPOINTS = '/osgi/service_registry';

for (const target of ['Picket', 'ZooKeeper'] as const) {
  applicationTest('the OSGi example', 'docs/examples/osgi', target, osgiScenario);
}

async function osgiScenario(trial: Trial): Promise<void> {
  const { client, proxy } = trial;
  const exporter = trial.start('-Dexec.args=exporter');
  const endpoint = await until('the endpoint', START_TIMEOUT_MS, async () => {
    assert.doesNotMatch(exporter.output, /ERROR/);
    return (await client.getChildren(ENDPOINTS).catch(() => []))[0];
  });
  const importer = trial.start('-Dexec.args=importer');
  await importer.waitFor(/found the greeter/, START_TIMEOUT_MS);
  assert.equal(proxy.sessionIds.length, 2);

  const awaitCalls = async ({ pid }: Program): Promise<void> => {
    const greetings = newLines([importer], new RegExp(`^Hello, importer, from process ${pid}$`));
    for (let i = 0; i < 2; i += 1) {
      await until(`a greeting from ${pid}`, STEP_TIMEOUT_MS, () => greetings().length > 0);
    }
  };
  await killLeaders(trial, {
    registrations: [`${ENDPOINTS}/${endpoint}`],
    awaitProgress: () => awaitCalls(exporter),
    takeErrors: newLines([exporter, importer], /failed|lost|WARN|ERROR/),
  });
  assert.doesNotMatch(importer.output, /lost the greeter/);

  await exporter.stop();
  await importer.waitFor(/lost the greeter/, STEP_TIMEOUT_MS);
  assert.deepEqual(await client.getChildren(ENDPOINTS), []);
  const successor = trial.start('-Dexec.args=exporter');
  await importer.waitFor(/found the greeter/, START_TIMEOUT_MS);
  await awaitCalls(successor);
}
