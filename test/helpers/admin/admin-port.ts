/** An HTTP client for the servers' ports. It allows any headers and adds no browser headers. */
import http from 'node:http';
import { buffer } from 'node:stream/consumers';
import { computeAuthDigest } from '../../../node/server/sessions/authentication.ts';
import type { PicketEnsemble } from '../servers/picket.ts';
import { until } from '../system/processes.ts';

export const SUPER_LOGIN = 'super:open sesame';

/** zoo.cfg lines that give each server a separate admin port and a super user. */
export const ADMIN_CONFIG = [
  'admin.enableServer=true',
  'admin.serverPort=0',
  `DigestAuthenticationProvider.superDigest=${computeAuthDigest(SUPER_LOGIN, 'sha1')}`,
];

export interface HttpCall {
  readonly method?: string;
  readonly headers?: http.OutgoingHttpHeaders;
  readonly body?: string;
  readonly localAddress?: string;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly text: string;
}

/** The admin port that the server logged at its last start. */
export function awaitAdminPort(ensemble: PicketEnsemble, sid: number): Promise<number> {
  return until(`the admin port of server ${sid}`, 30_000, () => {
    const port = [...ensemble.log(sid, 10_000).matchAll(/"adminPort":(\d+)/g)].at(-1)?.[1];
    return port === undefined ? undefined : Number(port);
  });
}

/** Resolves when the headers arrive, without consuming the body. */
export function openRequest(
  port: number,
  path: string,
  call: HttpCall = {},
): Promise<http.IncomingMessage> {
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, path, agent: false, ...call };
    http.request(options, resolve).on('error', reject).end(call.body);
  });
}

export async function httpRequest(
  port: number,
  path: string,
  call: HttpCall = {},
): Promise<HttpResponse> {
  const response = await openRequest(port, path, call);
  const text = String(await buffer(response));
  return { status: response.statusCode ?? 0, headers: response.headers, text };
}

export function withLogin(login: string, headers: http.OutgoingHttpHeaders = {}): HttpCall {
  const authorization = `Basic ${Buffer.from(login).toString('base64')}`;
  return { headers: { authorization, ...headers } };
}
