/** Web UI test fixtures: server configuration, a user named Ana, and an API client. */
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { type AclList, Perms } from '../../../node/core/tree/acl/acl.ts';
import { computeAuthDigest } from '../../../node/server/sessions/authentication.ts';
import { type Ensemble, hostPort } from '../servers/ensemble.ts';
import { ADMIN_CONFIG, type HttpCall, httpRequest, openRequest } from './admin-port.ts';

export const WEB_UI_CONFIG = [...ADMIN_CONFIG, 'picket.page=write', 'picket.http.names=board.test'];
export const ANAS_PASSWORD = 'grüne Tür';
export const ANA = `ana:${ANAS_PASSWORD}`;
export const ONLY_ANA: AclList = [
  { perms: Perms.all, id: { scheme: 'digest', id: computeAuthDigest(ANA, 'sha1') } },
];

/** Ana's client on server 1. The ACL of /ana makes her login valid. */
export async function connectAsAna(ensemble: Ensemble): Promise<ZooKeeperClient> {
  const client = new ZooKeeperClient({ connectString: hostPort(ensemble.server(1)) });
  await client.connect();
  await client.addAuth('digest', ANA);
  await client.create('/ana', 'her secret', { acl: ONLY_ANA });
  return client;
}

export async function readText(client: ZooKeeperClient, path: string): Promise<string> {
  return String(Buffer.from((await client.getData(path)).data ?? []));
}

export class WebUiClient {
  private readonly port: number;
  private readonly options: HttpCall;

  constructor(port: number, options: HttpCall = {}) {
    this.port = port;
    this.options = options;
  }

  /** Returns the response fields and `status`. */
  async call(method: string, call: string, body?: unknown) {
    const bodyOption = body === undefined ? {} : { body: JSON.stringify(body) };
    const { status, text } = await httpRequest(this.port, `/api/${call}`, {
      ...this.options,
      method,
      ...bodyOption,
    });
    return { status, ...JSON.parse(text) };
  }

  get(call: string) {
    return this.call('GET', call);
  }

  put(call: string, body: unknown = {}) {
    return this.call('PUT', call, body);
  }

  /** Opens a stream. `text` accumulates its output. */
  async live(path: string): Promise<{ text: string; close(): void }> {
    const response = await openRequest(this.port, `/api/live?path=${path}`, this.options);
    if (response.statusCode !== 200) throw new Error(`the stream got ${response.statusCode}`);
    const stream = { text: '', close: () => response.destroy() };
    response.on('data', (chunk) => (stream.text += chunk)).on('error', () => undefined);
    return stream;
  }
}
