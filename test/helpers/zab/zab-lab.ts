/**
 * A scripted ensemble of Zab peers. Packets, votes and disk writes wait in one queue until a
 * command runs them, any of them can be held back, and every event is written to a readable trace.
 * It reproduces schedules that a random run would rarely hit.
 */
import assert from 'node:assert/strict';
import type { Prng } from '../../../node/core/prng.ts';
import type { ZabConfig } from '../../../node/core/zab/context.ts';
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { ZabMessage } from '../../../node/core/zab/messages.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { ZabPeer } from '../../../node/core/zab/peer.ts';
import { voterListOf } from '../../../node/core/zab/voter-list.ts';
import { type ZabConfigOptions, zabConfig } from './zab-config.ts';
import { LabNode } from './zab-lab-node.ts';
import { findViolation } from './zab-lab-rules.ts';
import {
  entriesText,
  entryText,
  messageText,
  notificationText,
  outputText,
  STATES,
} from './zab-text.ts';

/**
 * A queued event. Channels: `1->2` (packets), `votes 1->2`, `dial 1->2`, `disk 1`, `snapshot 1`,
 * `files 1`.
 */
interface Event {
  readonly channel: string;
  /** The event is dropped when this link closes; -1 for none. */
  readonly link: number;
  readonly text: string;
  readonly run: () => void;
}

interface Link {
  readonly id: number;
  readonly dialer: number;
  readonly acceptor: number;
}

export interface LabOptions extends Omit<ZabConfigOptions, 'sid'> {
  /** Picks the channel of each next event. Without it, the oldest event runs first. */
  readonly prng?: Prng;
}

/** More events than any schedule needs without advancing time. */
const EVENTS_MAX = 5000;
const POLL_MS = 50;

export class ZabLab {
  readonly nodes = new Map<number, LabNode>();
  nowMs = 0;
  /** One line for each event and each of its effects. */
  trace: string[] = [];
  /** Descriptions of the points where histories diverged. */
  readonly violations: string[] = [];
  /** Violations of the rules in zab-lab-rules.ts. */
  readonly brokenRules: string[] = [];
  /** The transactions that a leader has acknowledged to clients. */
  readonly acknowledged: HistoryEntry[] = [];
  onOutput: ((sid: number, output: Output) => void) | null = null;
  private readonly agreed: { by: number; entry: HistoryEntry }[] = [];
  private queue: Event[] = [];
  private readonly links = new Map<number, Link>();
  private nextLink = 1;
  private readonly held = new Set<string>();
  private readonly cuts = new Set<string>();
  private readonly options: LabOptions;

  constructor(options: LabOptions) {
    this.options = options;
    for (let sid = 1; sid <= options.participants + (options.observers ?? 0); sid += 1) {
      this.nodes.set(sid, new LabNode(sid));
    }
  }

  node(sid: number): LabNode {
    const node = this.nodes.get(sid);
    assert.ok(node, `unknown peer ${sid}`);
    return node;
  }

  start(sid: number, overrides: Partial<ZabConfig> = {}): void {
    const node = this.node(sid);
    assert.equal(node.peer, null, `peer ${sid} is already running`);
    node.incarnation += 1;
    const state = node.recover();
    const logged = entriesText(state.entries);
    this.traceEvent(`${sid} starts with [${entriesText(node.tree)}] applied, [${logged}] logged`);
    const config = { ...zabConfig({ ...this.options, sid }), ...overrides };
    node.peer = new ZabPeer(config, state, {
      remembered: node.remembered ?? [voterListOf(config.verifier)],
      ensemble: config.newEnsembleId === undefined ? null : node.ensemble,
    });
    node.role = 'looking';
    node.halted = null;
    this.input(node, { type: 'start' });
  }

  /** Cuts the power. The first `keptRecords` in-flight records reach the disk. */
  crash(sid: number, keptRecords = 0): void {
    const node = this.node(sid);
    node.losePower(keptRecords);
    node.role = 'looking';
    this.queue = this.queue.filter(({ channel }) => !isDroppedByCrash(channel, sid));
    for (const link of [...this.links.values()]) {
      if (link.dialer === sid || link.acceptor === sid) this.closeLink(link, 'reset', sid);
    }
  }

  /** Partitions the peers into groups. A peer in no group is isolated. */
  cut(groups: readonly (readonly number[])[]): void {
    this.heal();
    const sids = [...this.nodes.keys()];
    const pairs = sids.flatMap((a) => sids.map((b) => [a, b] as const));
    this.cutPairs(
      pairs.filter((pair) => !groups.some((it) => pair.every((sid) => it.includes(sid)))),
    );
  }

  /** Cuts the network between these peers, in addition to earlier cuts. */
  cutPairs(pairs: readonly (readonly [number, number])[]): void {
    for (const [dialer, acceptor] of pairs) this.cuts.add(pairKey({ dialer, acceptor }));
    for (const link of [...this.links.values()]) {
      if (this.isCut(link.dialer, link.acceptor)) this.closeLink(link, 'partition');
    }
    this.queue = this.queue.filter(({ channel }) => {
      const match = /^votes (\d+)->(\d+)$/.exec(channel);
      return match === null || !this.isCut(Number(match[1]), Number(match[2]));
    });
  }

  heal(): void {
    this.cuts.clear();
  }

  /** Resets the connections between two peers. */
  reset(a: number, b: number): void {
    for (const link of [...this.links.values()]) {
      if (pairKey(link) === pairKey({ dialer: a, acceptor: b })) this.closeLink(link, 'reset');
    }
  }

  /**
   * Holds events back: `1->2` holds all packets from 1 to 2, and `1->2 NEWLEADER` holds them from
   * the first NEWLEADER on.
   */
  hold(pattern: string): void {
    this.held.add(pattern);
  }

  release(pattern: string): void {
    assert.ok(this.held.delete(pattern), `${pattern} was not held`);
  }

  /** Drops the queued events of a channel. */
  drop(channel: string): void {
    for (const event of this.queue)
      if (event.channel === channel) this.traceEvent(`lost ${event.text}`);
    this.queue = this.queue.filter((event) => event.channel !== channel);
  }

  /** Runs all events that are not held. */
  run(): void {
    for (let events = 0; this.next(); events += 1) {
      assert.ok(events < EVENTS_MAX, 'the peers exchange messages forever');
    }
  }

  /** Runs one event that is not held. Returns false if there is none. */
  next(): boolean {
    const heads = new Map<string, Event>();
    for (const event of this.queue) if (!heads.has(event.channel)) heads.set(event.channel, event);
    const ready = [...heads.values()].filter((event) => !this.isHeld(event));
    const event = ready.length > 1 ? (this.options.prng?.pick(ready) ?? ready[0]) : ready[0];
    if (event === undefined) return false;
    this.queue.splice(this.queue.indexOf(event), 1);
    if (event.text !== '') this.traceEvent(event.text);
    event.run();
    return true;
  }

  /** Advances time. Delivers ticks when they are due, and runs all events between them. */
  wait(ms: number): void {
    const end = this.nowMs + ms;
    for (;;) {
      this.run();
      let nextNode: LabNode | undefined;
      for (const node of this.nodes.values()) {
        if (deadlineOf(node) <= end && deadlineOf(node) < deadlineOf(nextNode)) nextNode = node;
      }
      if (nextNode === undefined) break;
      this.nowMs = Math.max(this.nowMs, deadlineOf(nextNode));
      this.input(nextNode, { type: 'tick', pausedMs: this.nowMs - deadlineOf(nextNode) });
    }
    this.nowMs = end;
  }

  /** Advances time until `condition` holds. Returns false if it does not within `limitMs`. */
  waitUntil(condition: () => boolean, limitMs = 60_000): boolean {
    for (const endMs = this.nowMs + limitMs; !condition(); this.wait(POLL_MS)) {
      if (this.nowMs >= endMs) return false;
    }
    return true;
  }

  /** The running peers that consider themselves the leader. */
  get leaders(): number[] {
    return [...this.nodes.values()].filter(({ role }) => role === 'leading').map(({ sid }) => sid);
  }

  write(sid: number, text: string): void {
    const node = this.node(sid);
    assert.equal(node.role, 'leading', `peer ${sid} does not lead`);
    const zxid = node.peer?.nextZxid() ?? null;
    // The epoch is exhausted: resign, as the runtime does.
    if (zxid === null) return this.requestStepDown(sid, 'resign');
    this.input(node, { type: 'propose', zxid, txn: new TextEncoder().encode(text) });
  }

  /** Injects a packet that `from` never sent, on the newest link between the two peers. */
  forge(from: number, to: number, message: ZabMessage): void {
    const pair = pairKey({ dialer: from, acceptor: to });
    const link = [...this.links.values()].reverse().find((it) => pairKey(it) === pair);
    assert.ok(link, `there is no link ${from}->${to}`);
    this.traceEvent(`${from}->${to} forged ${messageText(message)}`);
    this.input(this.node(to), { type: 'message', link: link.id, message });
  }

  /** Requests that the peer give up leadership. */
  requestStepDown(sid: number, type: 'resign' | 'transferLeadership'): void {
    this.input(this.node(sid), { type, cause: 'request', reason: 'asked to', untilMs: this.nowMs });
  }

  input(node: LabNode, input: Input): void {
    const { peer, incarnation } = node;
    if (peer === null) return;
    const previousState = peer.state;
    const outputs = peer.step(this.nowMs, input);
    if (peer.state !== previousState) this.traceEffect(node.sid, `is ${STATES[peer.state]}`);
    for (const output of outputs) {
      if (node.incarnation === incarnation) this.execute(node, output);
    }
  }

  private isQuorum(sids: ReadonlySet<number>): boolean {
    const { participants, containsQuorum } = this.options;
    if (containsQuorum !== undefined) return containsQuorum(sids);
    return [...sids].filter((sid) => sid <= participants).length * 2 > participants;
  }

  private execute(node: LabNode, output: Output): void {
    const { sid } = node;
    const violation = findViolation(node, output, this.nodes.values(), (sids) =>
      this.isQuorum(sids),
    );
    if (violation !== null) this.brokenRules.push(`${sid}: ${violation}`);
    this.onOutput?.(sid, output);
    switch (output.type) {
      case 'notify':
        return this.vote(node, output);
      case 'dial':
        return this.enqueue(`dial ${sid}->${output.sid}`, `${sid}->${output.sid} dials`, () =>
          this.dial(node, output.sid, output.attempt),
        );
      case 'send':
        return this.send(node, output.link, output.message);
      case 'answerPing':
        return this.send(node, output.link, { type: 'ping', zxid: output.zxid, sessions: [] });
      case 'sendSnapshot': {
        const zxid = node.tree.at(-1)?.zxid ?? 0;
        return this.send(node, output.link, { type: 'snap', zxid, image: [...node.tree] });
      }
      case 'close': {
        const link = this.links.get(output.link);
        if (link === undefined) return;
        this.traceEffect(sid, `closes the link ${link.dialer}->${link.acceptor}: ${output.reason}`);
        return this.closeLink(link, 'closed', sid);
      }
      case 'log':
        return;
      case 'fromLearner':
        if (output.message.type === 'ping') return;
        return this.traceEffect(sid, outputText(output));
      default:
        this.traceEffect(sid, outputText(output));
        return this.executeLocally(node, output);
    }
  }

  /** Handles the outputs that are local to the board. */
  private executeLocally(node: LabNode, output: Output): void {
    const { sid } = node;
    switch (output.type) {
      case 'append':
        node.inFlight.push(output);
        if (node.inFlight.length === 1) {
          this.enqueue(`disk ${sid}`, `${sid} has written`, () => this.flush(node));
        }
        return;
      case 'installSnapshot': {
        const tree = [...(output.image as HistoryEntry[]), ...output.replay];
        const { token } = output;
        return this.enqueue(`snapshot ${sid}`, `${sid} has written a snapshot`, () => {
          node.snapshots.set(output.zxid, tree);
          node.staged = { token, tree };
          this.input(node, { type: 'snapshotInstalled', token });
        });
      }
      case 'storeVoters':
        return this.enqueue(`files ${sid}`, `${sid} has written its voters`, () => {
          node.remembered = output.lists;
          this.input(node, { type: 'votersStored', token: output.token });
        });
      case 'storeId':
        return this.enqueue(`files ${sid}`, `${sid} has written its id`, () => {
          node.ensemble = output.ensemble;
          // The power may fail after the write, and before the peer learns of it.
          this.enqueue(`files ${sid}`, '', () => {
            this.input(node, { type: 'idStored', token: output.token });
          });
        });
      case 'adoptSnapshot':
        assert.equal(node.staged?.token, output.token);
        node.tree = [...(node.staged?.tree ?? [])];
        return;
      case 'apply':
        for (const entry of output.entries) this.apply(node, entry);
        return;
      case 'role':
        node.role = output.role;
        node.leader = output.leader;
        return;
      case 'halt':
        node.halted = output.cause;
        return;
      default:
        return;
    }
  }

  private apply(node: LabNode, entry: HistoryEntry): void {
    const index = node.tree.length;
    const expected = this.agreed[index];
    // Assign by index instead of appending: peers may start with non-empty trees.
    if (expected === undefined) this.agreed[index] = { by: node.sid, entry };
    else if (entryText(expected.entry) !== entryText(entry)) {
      const where = `where ${expected.by} applied ${entryText(expected.entry)}`;
      this.violations.push(`${node.sid} applied ${entryText(entry)} ${where}`);
      this.traceEffect(node.sid, `TWO HISTORIES: ${this.violations.at(-1)}`);
    }
    node.tree.push(entry);
    if (node.role !== 'leading') return;
    this.acknowledged.push(entry);
    this.traceEffect(node.sid, `acknowledges ${entryText(entry)} to its client`);
  }

  private flush(node: LabNode): void {
    for (const token of node.completeFlush(node.inFlight.length)) {
      this.input(node, { type: 'durable', token });
    }
  }

  private vote(node: LabNode, output: Extract<Output, { readonly type: 'notify' }>): void {
    const { to, notification } = output;
    if (this.isCut(node.sid, to)) return;
    const text = `${node.sid}->${to} ${notificationText(notification)}`;
    this.enqueue(`votes ${node.sid}->${to}`, text, () => {
      this.input(this.node(to), { type: 'notification', from: node.sid, notification });
    });
  }

  private dial(node: LabNode, to: number, attempt: number): void {
    const target = this.node(to);
    if (target.peer === null || target.halted !== null || this.isCut(node.sid, to)) {
      this.traceEffect(node.sid, 'is refused');
      this.input(node, { type: 'dialFailed', attempt, reason: 'refused' });
      return;
    }
    const link: Link = { id: this.nextLink, dialer: node.sid, acceptor: to };
    this.nextLink += 1;
    this.links.set(link.id, link);
    this.input(target, { type: 'linkAccepted', link: link.id });
    this.input(node, { type: 'linkUp', attempt, link: link.id });
  }

  private send(node: LabNode, id: number, message: ZabMessage): void {
    const link = this.links.get(id);
    if (link === undefined) return;
    const to = link.dialer === node.sid ? link.acceptor : link.dialer;
    const channel = `${node.sid}->${to}`;
    // Pings would clutter the trace.
    const text = message.type === 'ping' ? '' : `${channel} ${messageText(message)}`;
    this.enqueue(
      channel,
      text,
      () => this.input(this.node(to), { type: 'message', link: id, message }),
      id,
    );
  }

  /**
   * Closes a link and drops its queued packets. Notifies each end, except the one that closed it.
   */
  private closeLink(link: Link, reason: string, by = -1): void {
    this.links.delete(link.id);
    for (const event of this.queue) {
      if (event.link === link.id && event.text !== '') this.traceEvent(`lost ${event.text}`);
    }
    this.queue = this.queue.filter((event) => event.link !== link.id);
    for (const sid of [link.dialer, link.acceptor]) {
      const other = sid === link.dialer ? link.acceptor : link.dialer;
      if (sid === by) continue;
      this.enqueue(`end ${sid}`, `${sid} loses the link to ${other}`, () => {
        this.input(this.node(sid), { type: 'linkDown', link: link.id, reason });
      });
    }
  }

  private enqueue(channel: string, text: string, run: () => void, link = -1): void {
    this.queue.push({ channel, link, text, run });
  }

  private isHeld({ channel, text }: Event): boolean {
    for (const pattern of this.held) {
      if (pattern === channel) return true;
      const [kind = ''] = text.slice(channel.length + 1).split(' ');
      if (pattern === `${channel} ${kind}`) return true;
    }
    return false;
  }

  private isCut(a: number, b: number): boolean {
    return a !== b && this.cuts.has(pairKey({ dialer: a, acceptor: b }));
  }

  private traceEvent(text: string): void {
    this.trace.push(text);
  }

  private traceEffect(sid: number, text: string): void {
    this.trace.push(`    ${sid} ${text}`);
  }
}

function deadlineOf(node: LabNode | undefined): number {
  return node?.peer?.deadlineMs ?? Number.POSITIVE_INFINITY;
}

function pairKey({ dialer, acceptor }: Pick<Link, 'dialer' | 'acceptor'>): string {
  return dialer < acceptor ? `${dialer}-${acceptor}` : `${acceptor}-${dialer}`;
}

/** Whether a crash of the board drops the event: its local work, and traffic to or from it. */
function isDroppedByCrash(channel: string, sid: number): boolean {
  // Keep dials to the crashed board, so that the caller gets its refusal.
  if (channel.startsWith('dial ')) return channel.startsWith(`dial ${sid}->`);
  return new RegExp(`\\b${sid}\\b`).test(channel);
}
