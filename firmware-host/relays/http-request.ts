/** Sends one HTTP request to a device, on a new connection. */
import http from 'node:http';
import https from 'node:https';
import { reasonOf } from './device-response.ts';
import type { NetworkDevice } from './network-device.ts';
import { RelayError } from './relay.ts';

const TIMEOUT_MS = 5000;
const RESPONSE_BYTES_MAX = 65_536;
/** Too Many Requests and Service Unavailable: the device did not execute the request. */
const BUSY: ReadonlySet<number> = new Set([429, 503]);
const BUSY_PAUSE_MS = 1000;
/** Shelly's firmware 2.0 throttles for two seconds at a time. */
const BUSY_RETRIES = 5;
const CHECK_STATE = 'check whether it switched, and ';

export interface RelayHttpRequest {
  /** Includes the query. It may contain a password, so it must not appear in any message. */
  readonly path: string;
  /** The request uses POST if it has a body. */
  readonly body?: string;
  /** The request switches the relay, so without a response the relay's state is unknown. */
  readonly isSwitch: boolean;
}

interface RelayHttpResponse {
  readonly status: number;
  /** The `WWW-Authenticate` header. */
  readonly challenge: string | undefined;
  readonly text: string;
}

/** Resolves to the device's JSON response. Rejects with a RelayError. */
export async function requestOverHttp(
  device: NetworkDevice,
  question: RelayHttpRequest,
): Promise<unknown> {
  const { password, timers, url } = device;
  let answer = await sendWithLogin(device, question);
  for (let retry = 0; BUSY.has(answer.status) && retry < BUSY_RETRIES; retry += 1) {
    await new Promise<void>((resolve) => timers.after(BUSY_PAUSE_MS, resolve));
    answer = await sendWithLogin(device, question);
  }
  if (BUSY.has(answer.status)) {
    const remedy = 'check its password, and whether another program floods it with requests';
    throw new RelayError(`${url} stays busy (status ${answer.status}); ${remedy}`);
  }
  if (answer.status === 401) {
    throw new RelayError(
      password === undefined
        ? `${url} requires a password; set passwordFile=…`
        : `${url} rejects the login; check username=… and the password in passwordFile=…`,
    );
  }
  try {
    return JSON.parse(answer.text);
  } catch {
    const remedy = 'check that this is the device configured in zoo.cfg';
    throw new RelayError(`${url} responded with status ${answer.status} and no JSON; ${remedy}`);
  }
}

/** Answers a challenge once. A rejected request was not executed, so it is safe to repeat. */
async function sendWithLogin(
  device: NetworkDevice,
  question: RelayHttpRequest,
): Promise<RelayHttpResponse> {
  const { username = 'admin', password, digest } = device;
  if (password === undefined) return await send(device, question, undefined);
  const method = question.body === undefined ? 'GET' : 'POST';
  const header = (): string | undefined => digest.header(method, question.path, username, password);
  const answer = await send(device, question, header());
  if (answer.status !== 401) return answer;
  const basic = `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
  const second = await send(device, question, digest.accept(answer.challenge) ? header() : basic);
  // Devices lock out clients after repeated failed logins, so do not resend this one unasked.
  if (second.status === 401) digest.accept(undefined);
  return second;
}

async function send(
  device: NetworkDevice,
  question: RelayHttpRequest,
  login: string | undefined,
): Promise<RelayHttpResponse> {
  try {
    return await exchange(device, question, login);
  } catch (error) {
    const remedy = `${question.isSwitch ? CHECK_STATE : ''}check its address and Wi-Fi`;
    throw new RelayError(`${device.url} does not respond (${reasonOf(error)}); ${remedy}`);
  }
}

function exchange(
  { url, timers }: NetworkDevice,
  { path, body }: RelayHttpRequest,
  login: string | undefined,
): Promise<RelayHttpResponse> {
  return new Promise((resolve, reject) => {
    const options = {
      method: body === undefined ? 'GET' : 'POST',
      headers: {
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
        ...(login === undefined ? {} : { authorization: login }),
      },
      agent: false,
    };
    const { request } = url.startsWith('https:') ? https : http;
    const outgoing = request(`${url}${path}`, options, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (piece: string) => {
        text += piece;
        if (text.length > RESPONSE_BYTES_MAX) response.destroy(new Error('response too long'));
      });
      response.on('error', reject);
      response.on('end', () => {
        const { statusCode: status = 0, headers } = response;
        resolve({ status, challenge: headers['www-authenticate'], text });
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
