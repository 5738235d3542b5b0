/**
 * Registers this server's registry endpoint like any other service instance. In the ISoS model, the
 * registry itself is the service /ISoS/ISystem0/CES0/Service0; missing parts of that path are
 * created.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { ZooKeeperError } from '../../client/session/client-error.ts';
import type { JsonObject } from '../../common/formats/json.ts';
import type { Log } from '../../core/log-sink.ts';
import { toHttpError } from '../http/client-errors.ts';
import { HttpError } from '../http/http-error.ts';
import type { Caller } from '../http/logins.ts';
import { REGISTRY_SERVICE } from './paths.ts';
import { TTL_MS_DEFAULT } from './query.ts';
import type { Registry } from './registry.ts';
import { parseRegistration } from './service-instance.ts';

export interface SelfRegistration {
  readonly sid: number;
  /** Called on every renewal, because the address can change. Null while the port is not ready. */
  readonly body: () => JsonObject | null;
  readonly isRunning: () => boolean;
  readonly log: Log;
}

const LOOPBACK = '127.0.0.1';
const LOCAL_CALLER: Caller = {
  address: LOOPBACK,
  auth: [],
  ids: [{ scheme: 'ip', id: LOOPBACK }],
  user: null,
  isSuper: false,
};
const POLL_MS = 100;
/** Retry slowly: even a write that the leader rejects is journaled on every disk. */
const REJECTED_BACKOFF_MS = 60_000;

export async function keepSelfRegistered(
  registry: Registry,
  options: SelfRegistration,
): Promise<void> {
  const path = `${REGISTRY_SERVICE}/server${options.sid}`;
  const ttlMs = registry.clampTtl(TTL_MS_DEFAULT);
  let loggedReason = '';
  while (options.isRunning()) {
    const body = options.body();
    let delayMs = body === null ? POLL_MS : ttlMs / 3;
    try {
      const lease = body === null ? null : { path, ttlMs, ...parseRegistration(body) };
      if (lease !== null) await registry.register(LOCAL_CALLER, lease, options.isRunning);
    } catch (error) {
      const httpError = error instanceof ZooKeeperError ? toHttpError(error) : error;
      if (!(httpError instanceof HttpError)) throw error;
      const { status, message } = httpError;
      if (status !== 503) {
        const reason = status === 403 ? `the parent's ACL must allow ip:${LOOPBACK}:cdrw` : message;
        if (reason !== loggedReason)
          options.log.warn(`the service registry cannot register itself as ${path}: ${reason}`);
        loggedReason = reason;
        if (status !== 403) delayMs = REJECTED_BACKOFF_MS;
      }
    }
    await delay(delayMs, null, { ref: false });
  }
}
