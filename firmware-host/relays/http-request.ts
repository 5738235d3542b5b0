/** Sends one HTTP request to a device, on a new connection. */
import process from 'node:process';
import { withResolver } from '../../node/common/names/resolver.ts';
import { errorCode } from '../../node/core/system-error.ts';
import { describeError } from './device-response.ts';
import { followRedirect } from './https-redirect.ts';
import type { NetworkDevice } from './network-device.ts';
import { RelayError } from './relay.ts';

const TIMEOUT_MS = 5000;
const RESPONSE_BYTES_MAX = 65_536;
/** Too Many Requests and Service Unavailable: the device did not execute the request. */
const BUSY_STATUSES: ReadonlySet<number> = new Set([429, 503]);
const BUSY_BACKOFF_MS = 1000;
/** Shelly's firmware 2.0 throttles for two seconds at a time. */
const BUSY_RETRIES = 5;
/** Matches Node's error codes for a certificate that fails verification. */
const CERTIFICATE_CODE = /CERT|LEAF_SIGNATURE/;
const CHECK_STATE_HINT = 'check whether it switched, and ';

export interface RelayHttpRequest {
  /** Includes the query. It may contain a password, so it must not appear in any message. */
  readonly path: string;
  /** The request uses POST if it has a body. */
  readonly body?: string;
  /** The request switches the relay, so without a response the relay's state is unknown. */
  readonly isSwitch: boolean;
  readonly referer?: string;
  /** What to do if the device closes the connection without a response. */
  readonly hangUpRemedy?: string;
}

interface HttpResponse {
  readonly status: number;
  /** The `WWW-Authenticate` header. */
  readonly challenge: string | undefined;
  /** The target of a redirect. */
  readonly location: string | undefined;
  readonly text: string;
}

/** Resolves to the device's JSON response. Rejects with a RelayError. */
export async function requestOverHttp(
  device: NetworkDevice,
  request: RelayHttpRequest,
): Promise<unknown> {
  const { password, timers, url } = device;
  let response = await sendWithAuth(device, request);
  for (let retry = 0; BUSY_STATUSES.has(response.status) && retry < BUSY_RETRIES; retry += 1) {
    await new Promise<void>((resolve) => timers.after(BUSY_BACKOFF_MS, resolve));
    response = await sendWithAuth(device, request);
  }
  if (BUSY_STATUSES.has(response.status)) {
    const remedy = 'check its password, and whether another program floods it with requests';
    throw new RelayError(`${url} stays busy (status ${response.status}); ${remedy}`);
  }
  if (response.status === 401) {
    throw new RelayError(
      password === undefined
        ? `${url} requires a password; set passwordFile=…`
        : `${url} rejects the login; check username=… and the password in passwordFile=…`,
    );
  }
  try {
    return JSON.parse(response.text);
  } catch {
    const remedy = 'check that this is the device configured in zoo.cfg';
    throw new RelayError(`${url} responded with status ${response.status} and no JSON; ${remedy}`);
  }
}

/** Retries once after a 401. This is safe, because a rejected request was not executed. */
async function sendWithAuth(
  device: NetworkDevice,
  request: RelayHttpRequest,
): Promise<HttpResponse> {
  const { username = 'admin', password, digest } = device;
  if (password === undefined) return await send(device, request, undefined);
  const method = request.body === undefined ? 'GET' : 'POST';
  const header = (): string | undefined =>
    digest.buildHeader(method, request.path, username, password);
  const response = await send(device, request, header());
  if (response.status !== 401) return response;
  const basic = `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
  const retry = await send(device, request, digest.accept(response.challenge) ? header() : basic);
  // Forget the challenge, so that the next request starts without credentials. Devices lock out
  // clients that keep sending a wrong login.
  if (retry.status === 401) digest.accept(undefined);
  return retry;
}

/** Follows a redirect to HTTPS, which new Shelly devices enforce, with the same request. */
async function send(
  device: NetworkDevice,
  request: RelayHttpRequest,
  authorization: string | undefined,
): Promise<HttpResponse> {
  for (let { url } = device; ; ) {
    const response = await exchange(device, url, request, authorization).catch((error: unknown) => {
      throw new RelayError(`${url} ${explainFailure(error, request)}`);
    });
    if (response.location === undefined) return response;
    url = followRedirect(url, response.location);
  }
}

function explainFailure(error: unknown, { isSwitch, hangUpRemedy }: RelayHttpRequest): string {
  const [code, reason] = [errorCode(error), describeError(error)];
  if (CERTIFICATE_CODE.test(code)) {
    const remedy = "for a device with its maker's certificate, set url=http://…";
    return `has a certificate that is not trusted (${reason}); ${remedy}`;
  }
  const hint = isSwitch ? CHECK_STATE_HINT : '';
  return code === 'ECONNRESET' && hangUpRemedy !== undefined
    ? `closed the connection without a response; ${hint}${hangUpRemedy}`
    : `does not respond (${reason}); ${hint}check its address and Wi-Fi`;
}

function exchange(
  { url: configuredUrl, timers }: NetworkDevice,
  url: string,
  { path, body, referer }: RelayHttpRequest,
  authorization: string | undefined,
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const options = {
      method: body === undefined ? 'GET' : 'POST',
      headers: {
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
        ...(authorization === undefined ? {} : { authorization }),
        ...(referer === undefined ? {} : { referer }),
      },
      agent: false,
      // Shelly's CA is private. Unverified HTTPS is no weaker than the HTTP that was configured.
      ...(url === configuredUrl ? {} : { rejectUnauthorized: false }),
    };
    // Loaded on demand: the two modules take 2 MB, and most host agents never switch over HTTP.
    const { request } = url.startsWith('https:')
      ? process.getBuiltinModule('node:https')
      : process.getBuiltinModule('node:http');
    const outgoing = withResolver((lookup) => request(`${url}${path}`, { ...options, lookup }));
    outgoing.on('response', (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => {
        text += chunk;
        if (text.length > RESPONSE_BYTES_MAX) response.destroy(new Error('response too long'));
      });
      response.on('error', reject);
      response.on('end', () => {
        const { statusCode: status = 0, headers } = response;
        const location = status >= 300 && status < 400 ? headers.location : undefined;
        resolve({ status, challenge: headers['www-authenticate'], location, text });
      });
    });
    const cancel = timers.after(TIMEOUT_MS, () => {
      reject(new Error(`timed out after ${TIMEOUT_MS / 1000} s`));
      outgoing.destroy();
    });
    outgoing.on('close', cancel);
    outgoing.on('error', reject);
    outgoing.end(body);
  });
}
