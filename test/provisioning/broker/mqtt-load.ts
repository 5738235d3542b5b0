/**
 * A ZooKeeper client that writes 20 times a second, an MQTT client that sends requests with ids,
 * and two subscribers. Writes and requests are numbered, so the expected events are known.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { hasCode } from '../../../node/client/session/client-error.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { type Change, followTree } from '../../../node/server/mqtt/subscriber/mqtt.ts';
import { readTree } from '../../helpers/clients/client-tree.ts';
import { MOSQUITTO_SUB } from '../../helpers/interop/software.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { type Site, WAIT_MS } from '../site.ts';
import { BrokerView, connectAs, PASSWORD } from './broker-view.ts';
import { FLOATING_ADDRESS } from './floating-address.ts';

const ROOT = '/home/load';
const COUNTER = `${ROOT}/counter`;
const JOB = `${ROOT}/job-`;
const WRITE_INTERVAL_MS = 50;
const REQUEST_INTERVAL_MS = 1000;

export class MqttLoad {
  private readonly writer: ZooKeeperClient;
  private readonly requester: BrokerView;
  private readonly subscriber = connectAs('dashboard');
  private readonly plainSubscriber = new Program(MOSQUITTO_SUB, [
    ...['-h', FLOATING_ADDRESS, '-u', 'dashboard', '-P', PASSWORD],
    ...['-k', '5', '-t', `picket/value${COUNTER}`],
  ]);
  private readonly idPrefix = randomUUID();
  private readonly events: Change[] = [];
  private readonly replies: string[] = [];
  private readonly problems: unknown[] = [];
  private tree: ReturnType<typeof followTree> | undefined;
  private runs: Promise<unknown>[] = [];
  private writes = 0;
  private isDone = false;

  constructor(site: Site, requestUser: string) {
    this.requester = new BrokerView(requestUser, 'picket/response/#');
    const connectString = site.rig.boards.map((board) => site.clientAddress(board)).join(',');
    this.writer = new ZooKeeperClient({ connectString, sessionTimeoutMs: 20_000 });
  }

  async start(): Promise<void> {
    await this.writer.connect();
    for (const path of [ROOT, COUNTER]) await this.writer.create(path, '');
    let hasState = false;
    this.tree = followTree(this.subscriber, {
      path: ROOT,
      onState: (_, reload) => {
        if (hasState) this.problems.push(`reload after ${this.events.length} events: ${reload}`);
        hasState = true;
      },
      onChange: (event) => void this.events.push(event),
    });
    await until('the state', WAIT_MS, () => hasState);
    const runs = [this.writeSteadily(), this.requestSteadily()];
    this.runs = runs.map((run) => run.catch((error) => this.problems.push(error)));
  }

  /** Resolves when both subscribers have a later write, and a later request has its reply. */
  async awaitProgress(): Promise<void> {
    const [write, request] = [this.writes + 1, this.replies.length + 1];
    await this.awaitWrite(write);
    await this.until('a reply', () => this.replies.length > request);
  }

  /** Runs `fault`, and then repeats the last request that had its reply before the fault. */
  async repeatRequestAfter(fault: () => Promise<void>): Promise<void> {
    const number = this.replies.length - 1;
    await fault();
    assert.equal(await this.request(number), this.replies[number]);
  }

  /** Stops writing, and checks what the clients received. Resolves to a summary. */
  async verify(): Promise<string> {
    this.isDone = true;
    await Promise.all(this.runs);
    // The last event, behind which a repeat of any earlier one would be out of order.
    await this.write();
    await this.awaitWrite(this.writes - 1);
    assert.deepEqual(this.numbersAt(COUNTER), [...Array(this.writes).keys()]);
    assert.deepEqual(this.numbersAt(JOB), [...this.replies.keys()]);
    const zxids = this.events.map(({ zxid }) => BigInt(zxid));
    assert.deepEqual(
      zxids,
      zxids.toSorted((a, b) => Number(a - b)),
    );
    const znodes = await readTree(this.writer, ROOT);
    const jobs = this.replies.map((reply) => JSON.parse(reply).path);
    assert.deepEqual([...znodes.keys()].sort(), [ROOT, COUNTER, ...jobs]);
    assert.deepEqual(
      new Map([...(this.tree?.znodes ?? [])].map(([path, { data }]) => [path, data])),
      new Map([...znodes].map(([path, { data }]) => [path, String(data)])),
    );
    return `${this.writes} writes, ${jobs.length} requests, ${this.events.length} events`;
  }

  async close(): Promise<void> {
    this.isDone = true;
    this.tree?.close();
    for (const client of [this.subscriber, this.requester.client]) client.end(true);
    await Promise.all([this.writer.close(), this.plainSubscriber.stop()]);
  }

  private async awaitWrite(number: number): Promise<void> {
    await this.until(`event ${number}`, () => this.numbersAt(COUNTER).includes(number));
    await this.until(`value ${number} in mosquitto_sub`, () => {
      return Number(this.plainSubscriber.output.split('\n').at(-2)) >= number;
    });
  }

  private async until(what: string, condition: () => boolean): Promise<void> {
    await until(what, WAIT_MS, () => this.problems.length > 0 || condition(), 200);
    assert.deepEqual(this.problems, []);
  }

  private numbersAt(prefix: string): number[] {
    return this.events
      .filter(({ path }) => path.startsWith(prefix))
      .map(({ data }) => Number(data));
  }

  /** Makes up for the writes that an outage delayed. */
  private async writeSteadily(): Promise<void> {
    for (let dueMs = Date.now(); !this.isDone; dueMs += WRITE_INTERVAL_MS) {
      await setTimeout(Math.max(0, dueMs - Date.now()));
      await this.write();
    }
  }

  private async write(): Promise<void> {
    for (let isRetry = false; ; isRetry = true) {
      try {
        await this.writer.setData(COUNTER, `${this.writes}`, this.writes);
        break;
      } catch (error) {
        if (isRetry && hasCode(error, ErrorCode.badVersion)) break;
        if (!hasCode(error, ErrorCode.connectionLoss)) throw error;
      }
    }
    this.writes += 1;
  }

  private async requestSteadily(): Promise<void> {
    while (!this.isDone) this.replies.push(await this.request(this.replies.length));
  }

  /** Repeats a sequential create until it succeeds. Each execution would leave a znode. */
  private request(number: number): Promise<string> {
    const { client, messages } = this.requester;
    const id = `${this.idPrefix}-${number}`;
    const payload = JSON.stringify({ id, path: JOB, data: `${number}`, sequential: true });
    messages.delete(`picket/response/${id}`);
    const poll = (): string | undefined => {
      const reply = messages.get(`picket/response/${id}`);
      if (reply?.includes('"ok":true')) return reply;
      if (client.connected) client.publish('picket/request/create', payload, { qos: 1 });
      return undefined;
    };
    return until(`a reply to request ${number}`, WAIT_MS, poll, REQUEST_INTERVAL_MS);
  }
}
