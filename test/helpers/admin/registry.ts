/**
 * Starts servers with the service registry enabled, and calls it with one connection per request.
 */
import http from 'node:http';
import { claimPorts } from '../net/ports.ts';
import { PicketEnsemble, type PicketOptions } from '../servers/picket.ts';
import { until } from '../system/processes.ts';

export const OWN_SERVICE = '/ISoS/ISystem0/CES0/Service0';

export class RegistryCaller {
  readonly port: number;
  private readonly options: http.RequestOptions;

  constructor(port: number, options: http.RequestOptions = {}) {
    this.port = port;
    this.options = { host: '127.0.0.1', port, agent: false, ...options };
  }

  with(options: http.RequestOptions): RegistryCaller {
    return new RegistryCaller(this.port, options);
  }

  async call(method: string, path: string, body?: unknown) {
    const response = await this.send(method, path, body);
    let text = '';
    for await (const chunk of response) text += chunk;
    const isJson = response.headers['content-type'] === 'application/json';
    return { status: response.statusCode, body: isJson ? JSON.parse(text) : text };
  }

  get(path: string) {
    return this.call('GET', path);
  }

  put(path: string, body?: unknown) {
    return this.call('PUT', path, body);
  }

  /** The instance ids of a service; undefined if the lookup fails. */
  async ids(service: string): Promise<string[] | undefined> {
    return (await this.get(service)).body.instances?.map(({ id }: { id: string }) => id);
  }

  /** Opens a stream. `text` accumulates its output. */
  async live(path: string): Promise<{ text: string; close(): void }> {
    const response = await this.send('GET', `${path}?live`);
    const stream = { text: '', close: () => response.destroy() };
    response.on('data', (chunk) => (stream.text += chunk)).on('error', () => undefined);
    return stream;
  }

  private send(method: string, path: string, body?: unknown): Promise<http.IncomingMessage> {
    return new Promise((resolve, reject) => {
      http
        .request({ ...this.options, method, path }, (it) => resolve(it.setEncoding('utf8')))
        .on('error', reject)
        .end(typeof body === 'string' || Buffer.isBuffer(body) ? body : JSON.stringify(body));
    });
  }
}

/** Resolves when every registry has registered itself. */
export async function startRegistries(count: number, options: PicketOptions = {}) {
  const ports = await claimPorts(count);
  const firstSid = options.members?.[0]?.sid ?? 1;
  const registryOf = (sid: number) => new RegistryCaller(ports[sid - firstSid] ?? 0);
  const ensemble = await PicketEnsemble.start(count, {
    ...options,
    configOf: (sid) => [
      `picket.isos.port=${registryOf(sid).port}`,
      ...(options.configOf?.(sid) ?? []),
    ],
  });
  await awaitSelfRegistrations(registryOf(firstSid), count);
  return { ensemble, registryOf };
}

export async function awaitSelfRegistrations(
  registry: RegistryCaller,
  count: number,
): Promise<void> {
  await until('the registries to list themselves', 60_000, async () => {
    return (await registry.ids(OWN_SERVICE).catch(() => undefined))?.length === count;
  });
}
