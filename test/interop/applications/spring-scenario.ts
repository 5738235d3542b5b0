/** What the manual says about the Spring example, and its variant with Ribbon and Zuul. */
import assert from 'node:assert/strict';
import http from 'node:http';
import { connect } from '../../../node/client/library/index.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { type Program, until } from '../../helpers/system/processes.ts';
import {
  killLeaders,
  newLines,
  START_TIMEOUT_MS,
  STEP_TIMEOUT_MS,
  type Trial,
} from './maven-application.ts';

const ROOT = '/ISoS/ISyDemo/CesDemo';
const GREETING = '/config/greeter/greeting';
/** On a busy test machine, reconnecting can take longer than the example's timeout. */
const LONG_SESSION = '-Dspring.cloud.zookeeper.session-timeout=40s';
/** Through the gateway alone, and through the gateway and the caller. */
const ROUTES = [(name: string) => `/${name}/hello`, (name: string) => `/caller/call/${name}`];

export async function springScenario(trial: Trial): Promise<void> {
  const { client } = trial;
  const [port = 0] = await claimPorts(1);
  const gateway = new Gateway(`http://127.0.0.1:${port}`);
  const example = trial.start(`-Dport=${port}`, LONG_SESSION);
  const greeters = [await greeterUrl(example), await greeterUrl(example)];
  await example.waitFor(/gateway listens/, START_TIMEOUT_MS);
  const awaitGreeting = (greeting: string, urls = greeters) =>
    gateway.awaitAnswers(
      'greeter',
      urls.map((url) => `${greeting} from port ${new URL(url).port}\n`),
    );
  await awaitGreeting('Hello');

  for (const path of ['/config', '/config/greeter']) await client.create(path, '');
  await client.create(GREETING, 'Olá');
  await awaitGreeting('Olá');

  await callAcrossLanguages(trial, gateway, greeters);

  const registrations: string[] = [];
  await client.sync(ROOT);
  for (const service of await client.getChildren(ROOT)) {
    // The leader can delete the empty container of a departed service at any time.
    const ids = await client.getChildren(`${ROOT}/${service}`).catch((error) => {
      if (error.code !== ErrorCode.noNode) throw error;
      return [];
    });
    registrations.push(...ids.map((id) => `${ROOT}/${service}/${id}`));
  }
  assert.equal(registrations.length, 4);
  // Whole words, because Logback can print `%PARSER_ERROR` while Spring reconfigures it.
  const complaints = newLines([example], /\b(SUSPENDED|LOST|WARN|WARNING|ERROR)\b/);
  const load = gateway.startLoad();
  let changes = 0;
  try {
    await killLeaders(trial, {
      registrations,
      async awaitProgress() {
        changes += 1;
        await client.setData(GREETING, `Change ${changes}`);
        await awaitGreeting(`Change ${changes}`);
      },
      takeErrors: () => [...load.failures.splice(0), ...complaints()],
    });
  } finally {
    await load.stop();
  }

  await client.delete(GREETING);
  const third = trial.start('-Dexec.args=greeter');
  await awaitGreeting('Hello', [...greeters, await greeterUrl(third)]);
  await third.stop();
  await awaitGreeting('Hello');
}

async function greeterUrl(program: Program): Promise<string> {
  return (await program.waitFor(/greeter listens on (\S+)\n/, START_TIMEOUT_MS))[1] ?? '';
}

/** Spring calls services that the library and the registry registered, and they find Spring's. */
async function callAcrossLanguages(
  { ensemble, registry }: Trial,
  gateway: Gateway,
  greeters: readonly string[],
): Promise<void> {
  const [port = 0] = await claimPorts(1);
  const server = http.createServer((_, response) => response.end('Hello from Node.js'));
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  const zk = await connect(ensemble.connectString, { timeoutMs: STEP_TIMEOUT_MS });
  try {
    const options = { basePath: ROOT };
    const registration = await zk.register('node', { address: '127.0.0.1', port }, options);
    await gateway.awaitAnswers('node', ['Hello from Node.js']);
    await registration.close();
    const service = await zk.service('greeter', options);
    assert.deepEqual([service.pick().url, service.pick().url].sort(), [...greeters].sort());
    const response = await service.use(({ url }) => fetch(`${url}/hello`));
    assert.match(await response.text(), /^Olá from port/);

    if (registry === undefined) return;
    await registry.put(`${ROOT}/script/one?ttl=40`, { endpoint: `http://127.0.0.1:${port}` });
    await gateway.awaitAnswers('script', ['Hello from Node.js']);
    await registry.call('DELETE', `${ROOT}/script/one`);
    const { body: url } = await registry.get(`${ROOT}/greeter?any`);
    assert.ok(greeters.includes(url), url);
    assert.match(await (await fetch(`${url}/hello`)).text(), /^Olá from port/);
  } finally {
    await zk.close();
    server.close().closeAllConnections();
  }
}

class Gateway {
  private readonly url: string;

  constructor(url: string) {
    this.url = url;
  }

  /** The body of the response, prefixed with the status unless that is 200. */
  async get(path: string): Promise<string> {
    const response = await fetch(this.url + path, { signal: AbortSignal.timeout(STEP_TIMEOUT_MS) });
    return `${response.ok ? '' : `${response.status} `}${await response.text()}`;
  }

  /** Waits until consecutive calls on each route return all of these answers and no others. */
  async awaitAnswers(service: string, expected: readonly string[]): Promise<void> {
    for (const route of ROUTES) {
      let answers = new Set<string>();
      await until(`${route(service)} to answer`, STEP_TIMEOUT_MS, async () => {
        answers = new Set();
        for (let i = 0; i < 8; i += 1) answers.add(await this.get(route(service)));
        return answers.size === expected.length && expected.every((it) => answers.has(it));
      }).catch((error) => assert.fail(`${error}: got ${[...answers]} instead of ${expected}`));
    }
  }

  /** Keeps one request in flight, and collects the failures. */
  startLoad(): { readonly failures: string[]; stop(): Promise<void> } {
    const failures: string[] = [];
    let isStopped = false;
    const finished = (async () => {
      while (!isStopped) {
        const answer = await this.get('/caller/call/greeter').catch(String);
        if (!/ from port \d+\n$/.test(answer)) failures.push(answer);
      }
    })();
    const stop = (): Promise<void> => {
      isStopped = true;
      return finished;
    };
    return { failures, stop };
  }
}
