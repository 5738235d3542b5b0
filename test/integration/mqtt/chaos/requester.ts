/**
 * An MQTT client that sends one request after another, each until it is answered. It also sends
 * requests twice at once, repeats older ones, and reuses their ids for other content.
 */
import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { connectAsync, type MqttClient } from 'mqtt';
import type { Prng } from '../../../../node/core/prng.ts';
import { describeChange } from '../../../helpers/mqtt/mirror.ts';
import { until } from '../../../helpers/system/processes.ts';
import type { History } from './history.ts';

const ZNODES = 20;
/** Slow enough that two requesters stay below the limit of 10,000 receipts for ten minutes. */
const PAUSE_MS = 150;
const RESEND_MS = 500;
/** Both together are less than the five minutes for which an id is remembered. */
const ANSWER_TIMEOUT_MS = 120_000;
const REPEAT_WITHIN_MS = 60_000;
const TEMPORARY_ERRORS = ['ConnectionLoss', 'ThrottledOp'];

interface Request {
  readonly op: 'create' | 'set' | 'delete';
  readonly fields: { readonly id: string; readonly path: string };
}

interface Reply {
  readonly id: string;
  readonly path: string;
  readonly ok: boolean;
  readonly error?: string;
  readonly version?: number;
}

export class Requester {
  readonly counts = {
    requests: 0,
    resends: 0,
    duplicates: 0,
    repeats: 0,
    repeatsAfterFailover: 0,
    reusedIds: 0,
  };
  private readonly client: MqttClient;
  private readonly root: string;
  private readonly prng: Prng;
  private readonly versions = new Map<string, number>();
  /** One change for each acknowledged request. */
  private readonly expected: string[] = [];
  private readonly replies = new Map<string, Reply[]>();
  private readonly refusals = new Map<string, Reply[]>();

  static async start(url: string, root: string, version: 4 | 5, prng: Prng): Promise<Requester> {
    const client = await connectAsync(url, { protocolVersion: version, reconnectPeriod: 200 });
    await client.subscribeAsync('picket/response/#', { qos: 1 });
    return new Requester(client, root, prng);
  }

  private constructor(client: MqttClient, root: string, prng: Prng) {
    this.client = client;
    this.root = root;
    this.prng = prng;
    client.on('error', () => undefined);
    client.on('message', (_topic, payload) => {
      const reply = JSON.parse(payload.toString()) as Reply;
      if (TEMPORARY_ERRORS.includes(reply.error ?? '')) return;
      (reply.path === this.forbiddenPath ? this.refusals : this.replies).get(reply.id)?.push(reply);
    });
  }

  /** Only requests with a reused id try to create this znode. */
  private get forbiddenPath(): string {
    return `${this.root}/forbidden`;
  }

  async run(stop: AbortSignal, failovers: () => number): Promise<void> {
    const { prng, counts } = this;
    let recent: { request: Request; sentAtMs: number; failovers: number }[] = [];
    while (!stop.aborted) {
      const sentAtMs = performance.now();
      const request = await this.write();
      recent.push({ request, sentAtMs, failovers: failovers() });
      recent = recent.slice(-50).filter((it) => performance.now() - it.sentAtMs < REPEAT_WITHIN_MS);
      await pause(PAUSE_MS);
      if (recent.length === 0 || !prng.oneIn(2)) continue;
      const old = prng.pick(recent);
      if (prng.oneIn(5)) {
        const fields = { id: old.request.fields.id, path: this.forbiddenPath };
        const reply = await this.send({ op: 'create', fields }, this.refusals);
        assert.equal(reply.error, 'BadArguments', JSON.stringify(reply));
        counts.reusedIds += 1;
      } else {
        // The count lags behind the kills, so only a difference of two proves another leader.
        if (failovers() > old.failovers + 1) counts.repeatsAfterFailover += 1;
        await this.send(old.request, this.replies);
        counts.repeats += 1;
      }
    }
  }

  /** Each request caused exactly one change, and all its replies agree. */
  check(history: History): void {
    const changes = history.changes.filter(({ path }) => path.startsWith(`${this.root}/`));
    const count = Math.max(changes.length, this.expected.length);
    for (let i = 0; i < count; i += 1) {
      assert.equal(changes[i]?.text, this.expected[i], `change ${i + 1} below ${this.root}`);
    }
    for (const [first, ...others] of this.replies.values()) {
      for (const other of others) assert.deepEqual(other, first);
    }
  }

  private async write(): Promise<Request> {
    const { versions } = this;
    const request = this.nextRequest();
    const { op } = request;
    const reply = await this.send(request, this.replies);
    assert.ok(reply.ok, `${JSON.stringify(request)} got ${JSON.stringify(reply)}`);
    const version = op === 'set' ? (versions.get(reply.path) ?? 0) + 1 : 0;
    if (op === 'set') assert.equal(reply.version, version, JSON.stringify(reply));
    if (op === 'delete') versions.delete(reply.path);
    else versions.set(reply.path, version);
    const kind = { create: 'created', set: 'changed', delete: 'deleted' }[op];
    this.expected.push(describeChange(kind, reply.path, version));
    return request;
  }

  /** Most requests would succeed again if they were executed twice. */
  private nextRequest(): Request {
    const { prng, root, versions, counts } = this;
    counts.requests += 1;
    const id = `${root.replaceAll('/', '.')}.${counts.requests}`;
    const create = (path: string, sequential: boolean) => ({ id, path, data: id, sequential });
    if (versions.size === 0 || (versions.size < ZNODES && prng.oneIn(3))) {
      const fields = prng.oneIn(2) ? create(`${root}/s`, true) : create(`${root}/${id}`, false);
      return { op: 'create', fields };
    }
    const path = prng.pick([...versions.keys()]);
    if (prng.oneIn(4)) return { op: 'delete', fields: { id, path } };
    const fields = { id, path, data: id, ...(prng.oneIn(4) && { version: versions.get(path) }) };
    return { op: 'set', fields };
  }

  /** Resolves to the next final reply. */
  private async send({ op, fields }: Request, inbox: Map<string, Reply[]>): Promise<Reply> {
    const replies = inbox.get(fields.id) ?? [];
    inbox.set(fields.id, replies);
    const earlier = replies.length;
    const payload = JSON.stringify(fields);
    const publish = () => this.client.publish(`picket/request/${op}`, payload, { qos: 1 });
    publish();
    if (this.prng.oneIn(3)) {
      publish();
      this.counts.duplicates += 1;
    }
    const timer = setInterval(() => {
      if (!this.client.connected) return;
      publish();
      this.counts.resends += 1;
    }, RESEND_MS);
    try {
      return await until(`a reply to ${payload}`, ANSWER_TIMEOUT_MS, () => replies[earlier]);
    } finally {
      clearInterval(timer);
    }
  }
}
