/**
 * A server or ensemble under test, with one session per slot. It returns each step's result as
 * lines of text, which are equal for targets that behave the same.
 */

import { WireClient } from '../helpers/clients/wire-client.ts';
import { until } from '../helpers/system/processes.ts';
import { encodeConnect, encodeFrame, type Request } from './fields.ts';
import { EVENT_XID, eventText, type IdNormalizer, parseHeader, replyText } from './normal-form.ts';
import { fixedXid, mayClose, Op } from './operations.ts';
import type { Step } from './steps.ts';

const TIMEOUT_MS = 120_000;
const SYNCS_MAX = 10_000;
const NO_SESSION = '0'.repeat(16);
const NO_PASSWORD = '0'.repeat(32);
const PING: Request = { op: Op.ping, fields: [] };

interface Slot {
  port: number;
  client: WireClient;
  sessionHex: string;
  passwordHex: string;
  lastXid: number;
}

/** The connect response; `text` is normalized. */
interface Handshake {
  readonly text: string;
  readonly isValid: boolean;
  readonly sessionHex: string;
  readonly passwordHex: string;
}

export class Target implements IdNormalizer {
  private readonly ports: readonly number[];
  private readonly slots = new Map<number, Slot>();
  private readonly sessions: string[] = [];
  private baseZxid = 0n;
  private lastZxid = 0n;

  /** Slot i connects to `ports[i % ports.length]`. */
  constructor(ports: readonly number[]) {
    this.ports = ports;
  }

  get isEnsemble(): boolean {
    return this.ports.length > 1;
  }

  /** Resets the numbering; zxids are now relative to the last one seen. */
  rebase(): void {
    this.sessions.length = 0;
    for (const { sessionHex } of this.slots.values()) this.sessions.push(sessionHex);
    this.baseZxid = this.lastZxid;
  }

  zxid(zxid: bigint): string {
    return zxid === 0n || zxid === -1n ? String(zxid) : `z${zxid - this.baseZxid}`;
  }

  session(hex: string): string {
    if (hex === NO_SESSION) return 'nobody';
    const index = this.sessions.indexOf(hex);
    return index === -1 ? hex : `session${index}`;
  }

  async open(slotNumber: number): Promise<string[]> {
    const port = this.ports[slotNumber % this.ports.length] ?? 0;
    const client = await WireClient.open(port);
    const slot = { port, client, sessionHex: '', passwordHex: '', lastXid: 0 };
    this.slots.set(slotNumber, slot);
    return [await this.createSession(slot)];
  }

  /** Closes the slot's session, if it has one. */
  async close(slotNumber: number): Promise<void> {
    const slot = this.slots.get(slotNumber);
    if (slot === undefined) return;
    this.slots.delete(slotNumber);
    await this.exchange(slot, [{ op: Op.closeSession, fields: [] }]);
    slot.client.drop();
  }

  drop(): void {
    for (const { client } of this.slots.values()) client.drop();
    this.slots.clear();
  }

  async perform(step: Step): Promise<string[]> {
    const slot = this.slots.get(step.slot);
    if (slot === undefined) throw new Error(`slot ${step.slot} is not open`);
    const before = this.isEnsemble ? await this.flush(slot) : [];
    switch (step.kind) {
      case 'requests':
        return [...before, ...(await this.requests(slot, step.requests))];
      case 'reconnect':
        slot.client.drop();
        return [...before, ...(await this.resume(slot))];
      case 'move':
        if (this.isEnsemble) return [...before, ...(await this.move(slot))];
        return [...before, ...(await this.steal(slot))];
      case 'stranger':
        return [...before, ...(await this.connectOtherClient(slot, step))];
      case 'steal':
        return [...before, ...(await this.steal(slot))];
      case 'impostor': {
        // Disconnect first: ZooKeeper drops the owner's connection before it checks the password.
        slot.client.drop();
        const line = await this.connectWithBadSession(slot, step.how);
        return [...before, line, ...(await this.resume(slot))];
      }
    }
  }

  private async steal(slot: Slot): Promise<string[]> {
    const old = slot.client;
    const lines = await this.resume(slot);
    await old.awaitClosed();
    return [...lines, 'the old connection is closed'];
  }

  /** After the session has moved, a request on the old connection must have no effect. */
  private async move(slot: Slot): Promise<string[]> {
    const old: Slot = { ...slot };
    const next = this.ports.indexOf(slot.port) + 1;
    slot.port = this.ports[next % this.ports.length] ?? slot.port;
    const lines = await this.resume(slot);
    const write = (): Request => ({
      op: Op.setData,
      fields: [
        ['text', '/'],
        ['bytes', ''],
        ['int', -1],
      ],
    });
    const staleLines = (await this.exchange(old, [write()])).map((line) => `stray ${line}`);
    old.client.drop();
    // The request on the old connection may have used a zxid; a second write reveals that.
    return [...lines, ...staleLines, ...(await this.exchange(slot, [write()]))];
  }

  private async connectOtherClient(
    slot: Slot,
    { timeoutMs, passwordHex, readOnlyHex }: Extract<Step, { kind: 'stranger' }>,
  ): Promise<string[]> {
    const client = await WireClient.open(slot.port);
    client.sendRaw(encodeConnect(NO_SESSION, passwordHex, 0n, timeoutMs, readOnlyHex));
    const response = await this.readHandshake(client, NO_SESSION);
    if (response === null) return ['stranger: closed'];
    const tempSlot: Slot = { ...slot, client, lastXid: 0 };
    const lines = await this.exchange(tempSlot, [{ op: Op.closeSession, fields: [] }]);
    await client.awaitClosed();
    return [`stranger: ${response.text}`, ...lines];
  }

  /** Pipelines the requests; returns the responses and events. */
  async call(slotNumber: number, requests: readonly Request[]): Promise<string[]> {
    const slot = this.slots.get(slotNumber);
    if (slot === undefined) throw new Error(`slot ${slotNumber} is not open`);
    if (this.isEnsemble) await this.flush(slot);
    return await this.exchange(slot, requests);
  }

  /**
   * In an ensemble, waits until this server has applied all earlier writes, and returns the events
   * received meanwhile. One sync does not guarantee that on a ZooKeeper leader, so it repeats until
   * the last zxid appears.
   */
  private async flush(slot: Slot): Promise<string[]> {
    const sync: Request = { op: Op.sync, fields: [['text', '/']] };
    const events: string[] = [];
    for (let tries = 0; tries < SYNCS_MAX; tries += 1) {
      const lines = await this.exchange(slot, [sync]);
      events.push(...lines.slice(0, -1));
      const last = lines.at(-1) ?? CLOSED;
      if (last === CLOSED) return [...events, CLOSED];
      if (last.includes(` zxid=${this.zxid(this.lastZxid)} `)) return events;
    }
    throw new Error(`port ${slot.port} does not reach ${this.zxid(this.lastZxid)}`);
  }

  private async requests(slot: Slot, requests: readonly Request[]): Promise<string[]> {
    const lines = await this.exchange(slot, requests);
    if (
      lines.at(-1) !== CLOSED &&
      requests.some((it) => closesConnection(it, lines.at(-1) ?? ''))
    ) {
      lines.push((await isClosedSoon(slot.client)) ? CLOSED : 'still open');
    }
    if (lines.at(-1) === CLOSED) lines.push(...(await this.resume(slot)));
    return lines;
  }

  private async exchange(slot: Slot, requests: readonly Request[]): Promise<string[]> {
    const lines: string[] = [];
    const sent = requests.map((request) => {
      const xid = request.xid ?? fixedXid(request.op) ?? ++slot.lastXid;
      return { xid, op: request.op, bytes: encodeFrame(xid, request, this.lastZxid) };
    });
    slot.client.sendRaw(Buffer.concat(sent.map(({ bytes }) => bytes)));
    for (let answered = 0; answered < sent.length; ) {
      const frame = await slot.client.frame();
      if (frame === null) {
        lines.push(CLOSED);
        break;
      }
      const { xid, zxid } = parseHeader(frame);
      // Picket's keep-alive, which a slow flush causes in a short session.
      if (xid === fixedXid(Op.ping) && zxid === -1n && sent[answered]?.xid !== xid) continue;
      if (zxid > this.lastZxid) this.lastZxid = zxid;
      const request = sent[answered];
      if (xid === EVENT_XID || request === undefined) {
        lines.push(eventText(frame, this));
        continue;
      }
      lines.push(replyText(frame, request.op, request.xid, this));
      answered += 1;
    }
    return lines;
  }

  /** Reconnects with the slot's session, or with a new one if it has expired. */
  private async resume(slot: Slot): Promise<string[]> {
    slot.client = await WireClient.open(slot.port);
    const response = await this.handshake(slot.client, slot.sessionHex, slot.passwordHex, 0n);
    slot.lastXid = 0;
    if (response?.isValid) return [`resumed ${response.text}`];
    const refused = `refused ${response?.text ?? CLOSED}`;
    if (response !== null) await slot.client.awaitClosed();
    slot.client = await WireClient.open(slot.port);
    return [refused, await this.createSession(slot)];
  }

  private async createSession(slot: Slot): Promise<string> {
    const response = await this.handshake(slot.client, NO_SESSION, NO_PASSWORD, 0n);
    if (response === null || !response.isValid) throw new Error('no new session');
    this.sessions.push(response.sessionHex);
    slot.sessionHex = response.sessionHex;
    slot.passwordHex = response.passwordHex;
    slot.lastXid = 0;
    const [pong] = await this.exchange(slot, [PING]);
    return `began ${this.session(response.sessionHex)} ${pong}`;
  }

  /** Sends a connect request that must be rejected, on a separate connection. */
  private async connectWithBadSession(
    slot: Slot,
    variant: 'password' | 'unknown' | 'ahead',
  ): Promise<string> {
    const client = await WireClient.open(slot.port);
    const session = variant === 'unknown' ? '00000000deadbeef' : slot.sessionHex;
    const password = variant === 'ahead' ? slot.passwordHex : 'ab'.repeat(16);
    const ahead = variant === 'ahead' ? this.lastZxid + 1_000_000n : 0n;
    const response = await this.handshake(client, session, password, ahead);
    await client.awaitClosed();
    return `${variant}: ${response?.text ?? CLOSED}`;
  }

  private async handshake(
    client: WireClient,
    sessionHex: string,
    passwordHex: string,
    lastZxidSeen: bigint,
  ): Promise<Handshake | null> {
    client.sendRaw(encodeConnect(sessionHex, passwordHex, lastZxidSeen, TIMEOUT_MS));
    return await this.readHandshake(client, sessionHex);
  }

  private async readHandshake(client: WireClient, sessionHex: string): Promise<Handshake | null> {
    const frame = await client.frame();
    if (frame === null) return null;
    const version = frame.readInt32BE(0);
    const timeoutMs = frame.readInt32BE(4);
    const grantedHex = frame.toString('hex', 8, 16);
    const password = frame.toString('hex', 20, 36);
    const tail = frame.toString('hex', 36);
    const sessionLabel = timeoutMs === 0 ? `${grantedHex} ${password}` : this.session(grantedHex);
    // A new session is not numbered yet.
    const resumedLabel = sessionHex === NO_SESSION ? '' : sessionLabel;
    const text = `version ${version}, ${timeoutMs} ms, ${resumedLabel} ${tail}`;
    return { text, isValid: timeoutMs > 0, sessionHex: grantedHex, passwordHex: password };
  }
}

const CLOSED = 'closed';
const CLOSE_TIMEOUT_MS = 2000;

/** Whether the server closes the connection after this response. */
function closesConnection(request: Request, reply: string): boolean {
  const isAuth = request.op === Op.auth || request.op === Op.sasl;
  return mayClose(request) && !(isAuth && reply.includes(' err=0 '));
}

async function isClosedSoon(client: WireClient): Promise<boolean> {
  try {
    await until('the connection to be closed', CLOSE_TIMEOUT_MS, () => !client.isOpen);
    return true;
  } catch {
    return false;
  }
}
