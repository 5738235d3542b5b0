/** API client. Credentials are in `sessionStorage`: a cookie would also be sent to other ports. */
import { batch, signal } from '@preact/signals';
import type { CurrentUser } from '../api-types.ts';
import { encodeBase64, encodeUtf8 } from './data/bytes.ts';

export type Query = Readonly<Record<string, string | number>>;

export class ApiError extends Error {
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Includes the path, because behind a proxy several ensembles' web UIs can share one origin. */
const LOGIN_KEY = `picket login ${location.pathname}`;

const LOGIN_REVOKED = 'Your user and password are no longer valid.';

export const authorization = signal(storage()?.getItem(LOGIN_KEY) ?? null);
export const currentUser = signal<CurrentUser>({ user: null, isWritable: false });
/** Set if the server, rather than the user, ended the login. */
export const logoutReason = signal<string | null>(null);
/** Set while the server admits this visitor only with a login. The message says why. */
export const loginRequirement = signal<string | null>(null);
/** Incremented to reload everything on screen. */
export const revision = signal(0);

export function refresh(): void {
  revision.value += 1;
}

export async function get<T>(route: string, query: Query = {}, signal?: AbortSignal): Promise<T> {
  return await (await request(route, query, { signal: signal ?? null })).json();
}

export async function put<T>(route: string, query: Query, body: unknown = {}): Promise<T> {
  return await (await request(route, query, { method: 'PUT', body: JSON.stringify(body) })).json();
}

export async function remove<T>(route: string, query: Query): Promise<T> {
  return await (await request(route, query, { method: 'DELETE' })).json();
}

export async function logIn(user: string, password: string): Promise<void> {
  const login = `Basic ${encodeBase64(encodeUtf8(`${user}:${password}`))}`;
  currentUser.value = await (await request('me', {}, {}, login)).json();
  storage()?.setItem(LOGIN_KEY, login);
  authorization.value = login;
  logoutReason.value = null;
  loginRequirement.value = null;
}

export function logOut(): void {
  storage()?.removeItem(LOGIN_KEY);
  batch(() => {
    authorization.value = null;
    currentUser.value = { ...currentUser.value, user: null };
  });
}

/** Throws ApiError with the server's error message. */
export async function request(
  route: string,
  query: Query,
  init: RequestInit,
  login = authorization.peek(),
): Promise<Response> {
  const search = new URLSearchParams(Object.entries(query).map(([key, it]) => [key, String(it)]));
  const headers = login === null ? {} : { Authorization: login };
  const response = await fetch(`api/${route}?${search}`, { ...init, headers }).catch(() => {
    const suffix = init.method === undefined ? '' : '; the change may or may not have been applied';
    throw new ApiError(0, `The server is not responding${suffix}`);
  });
  const isAnonymousRead = login === null && init.method === undefined;
  if (response.ok) {
    if (isAnonymousRead) loginRequirement.value = null;
    return response;
  }
  const { error } = await response.json().catch(() => ({}));
  if (response.status === 401 && isAnonymousRead && authorization.peek() === null) {
    // The message is missing if the request was aborted meanwhile.
    loginRequirement.value = error ?? loginRequirement.peek() ?? 'This server requires a login.';
  }
  // Log out, or the rejected credentials would fail every request, even for the boards view.
  if ([401, 429].includes(response.status) && login !== null && login === authorization.peek()) {
    logOut();
    logoutReason.value = response.status === 401 ? LOGIN_REVOKED : (error ?? '');
  }
  throw new ApiError(response.status, error ?? `The server returned status ${response.status}`);
}

/** Null if the browser blocks storage. The login then lasts until the next reload. */
export function storage(): Storage | null {
  try {
    return sessionStorage;
  } catch {
    return null;
  }
}
