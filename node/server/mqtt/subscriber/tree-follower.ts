/**
 * The subscriber's logic, without timers or I/O. It accepts a live event only if the event's link
 * (see ../event-chain.ts) proves that it is the next one. In any doubt it asks the leader, so a
 * lost, repeated or stale message costs a request, and only the leader's reply can cause a reload.
 */

import {
  fieldOf,
  fieldsOf,
  itemsOf,
  type JsonObject,
  parseFields,
} from '../../../common/formats/json.ts';
import { isInSubtree } from '../../../core/tree/path.ts';
import {
  decodePosition,
  encodePosition,
  replyTopic,
  requestTopic,
  type StreamPosition,
} from '../catch-up/protocol.ts';
import { type ChainLink, endOf, isAfter, parseLink, parseZxid } from '../event-chain.ts';
import { AclCheck } from './acl-check.ts';
import type {
  Change,
  FollowOptions,
  Position,
  ReloadReason,
  TreeChange,
  Znode,
} from './mqtt-api.ts';
import { applyChange, TreeLoad, znodeOf } from './tree-load.ts';

export const TICK_MS = 500;
/** The wait for a reply doubles between these bounds. */
const RETRY_TICKS_MIN = 2;
const RETRY_TICKS_MAX = 8;
/** The last events can be lost together with their cursor, so a silence this long is checked. */
const POLL_TICKS = 20;
const PROBLEM_TICKS = 20;
/** A deposed leader can reply `ahead` until it steps down. After this long, it is a rollback. */
const AHEAD_TICKS_MAX = 24;
/** Limits the events that wait behind a gap. Those that are dropped are requested later. */
const HELD_CHARS_MAX = 1024 * 1024;

export interface FollowerOptions extends FollowOptions {
  readonly path: string;
  readonly topic: string;
  /** The last level of the request and reply topics; unique to this instance. */
  readonly name: string;
  /** May lose the message. */
  readonly publish: (topic: string, payload: string) => void;
  /** Whether a reload must be reported as a problem. */
  readonly warnsOfReload?: () => boolean;
}

/** Called after `znodes` has changed, and before the callbacks in the options. */
export interface FollowerListener {
  onState(before: ReadonlyMap<string, Znode>, reason: ReloadReason | 'initial'): void;
  onChange(change: TreeChange): void;
}

interface LiveEvent {
  readonly position: StreamPosition;
  readonly link: ChainLink;
  /** Undefined for a resync event. */
  readonly change: Change | undefined;
  readonly chars: number;
}

interface Request {
  readonly id: number;
  readonly op: 'state' | 'events';
  readonly payload: string;
  /** `reached` when the request was made. */
  readonly from: StreamPosition | undefined;
  ticks: number;
  retryAtTicks: number;
  firstAheadTicks?: number;
}

export class TreeFollower {
  readonly znodes = new Map<string, Znode>();
  /** Subscribe to these before each call of `onConnect`. */
  readonly filters: readonly string[];
  readonly listeners = new Set<FollowerListener>();
  private readonly options: FollowerOptions;
  private load: TreeLoad | undefined = new TreeLoad();
  /** Undefined until a load has its first page. */
  private reached: StreamPosition | undefined;
  private acls = new AclCheck(0);
  /** Whether the last cursor's leader omits private data. */
  private appliesAcls: boolean | undefined;
  private isPaused = false;
  private held: LiveEvent[] = [];
  private heldChars = 0;
  /** The last cursor, unless a request for events has been sent since. */
  private cursor: ChainLink | undefined;
  private mayBeBehind = false;
  private quietTicks = 0;
  private request: Request | undefined;
  private lastId = 0;
  private status: string | undefined;
  /** The status is about the current request. */
  private hasProblem = false;

  constructor(options: FollowerOptions) {
    const { topic, name } = options;
    this.options = options;
    this.filters = [`${topic}/event/#`, `${topic}/cursor`, replyTopic(topic, name)];
  }

  get position(): Position | undefined {
    return this.load || !this.reached ? undefined : encodePosition(this.reached);
  }

  /** Starts with the state and position of another follower, which must not be loading. */
  continueFrom(other: TreeFollower): void {
    for (const [path, znode] of other.znodes) this.znodes.set(path, znode);
    this.load = undefined;
    this.request = undefined;
    this.reached = other.reached;
    this.acls = new AclCheck(other.acls.checkedTo);
    this.appliesAcls = other.appliesAcls;
    this.mayBeBehind = true;
  }

  /** Ignores live events, and makes no new request. A pending reply is still reported. */
  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    this.mayBeBehind = true;
    this.proceed(true);
  }

  onConnect(): void {
    this.mayBeBehind = this.reached !== undefined;
    if (this.request === undefined) this.proceed();
    else this.send(this.request, RETRY_TICKS_MIN);
  }

  /** `parse` lets several followers share the work. */
  onMessage(topic: string, text: string, parse = () => parseFields(text)): void {
    const { topic: base, name } = this.options;
    if (topic === replyTopic(base, name)) this.onReply(parse());
    else if (topic === `${base}/cursor`) this.onCursor(parse());
    else if (this.isPaused) return;
    else if (`${topic}/`.startsWith(`${base}/event/`)) this.onEvent(parse(), text.length);
  }

  /** Call every TICK_MS. */
  tick(): void {
    const { request, cursor, options } = this;
    this.quietTicks += 1;
    if (request === undefined) {
      // A cursor can overtake events, so it counts only after a whole tick without any.
      const isCursorAhead = cursor !== undefined && this.quietTicks > 1 && !this.isNext(cursor);
      this.mayBeBehind ||= isCursorAhead || this.quietTicks >= POLL_TICKS;
      return this.proceed();
    }
    request.ticks += 1;
    if (request.ticks >= request.retryAtTicks) this.send(request, request.ticks);
    if (request.ticks < PROBLEM_TICKS || this.hasProblem) return;
    this.report(
      'no reply from the leader; check that the ensemble runs with picket.mqtt.catchUp=true, ' +
        `and that the broker is reachable and lets this client use ${options.topic}/catchup/#`,
    );
  }

  private onEvent(fields: JsonObject, chars: number): void {
    const position = decodePosition(fields);
    const link = parseLink('previous', fields);
    const change = isChange(fields) ? fields : undefined;
    if (!position || !link || (!change && fieldOf(fields, 'event') !== 'resync')) return;
    const event = { position, link, change, chars };
    if (this.accept(event)) {
      while (this.held[0] && this.accept(this.held[0])) this.dropFirstHeld();
      return this.proceed();
    }
    this.held.push(event);
    this.heldChars += chars;
    while (this.heldChars > HELD_CHARS_MAX) this.dropFirstHeld();
    // Otherwise the reply will show whether the gap remains.
    this.mayBeBehind ||= this.request === undefined || this.held.length === 0;
    this.proceed();
  }

  private dropFirstHeld(): void {
    this.heldChars -= this.held.shift()?.chars ?? 0;
  }

  /** False if the event is neither the next one nor a repeat. */
  private accept({ position, link, change }: LiveEvent): boolean {
    const { reached } = this;
    if (reached?.stream !== position.stream) return false;
    if (isAfter(position, reached) && !this.isNext(link)) return false;
    this.advance(position, change);
    return true;
  }

  /** Whether the link shows that no event is missing, and that the last one was not rolled back. */
  private isNext({ stream, previous }: ChainLink): boolean {
    const { reached } = this;
    if (reached?.stream !== stream) return false;
    return !isAfter(previous, reached) && previous.zxid >= reached.eventZxid;
  }

  private advance(position: StreamPosition, change?: Change): void {
    const { reached, load, options } = this;
    if (reached === undefined || !isAfter(position, reached)) return;
    this.reached = { ...position, eventZxid: Math.max(position.eventZxid, reached.eventZxid) };
    this.quietTicks = 0;
    if (change === undefined || !isInSubtree(change.path, options.path)) return;
    if (load !== undefined) return load.addChange(change);
    this.apply(change);
    options.onChange?.({ ...change });
  }

  private apply(change: TreeChange): void {
    applyChange(this.znodes, change);
    for (const listener of this.listeners) listener.onChange({ ...change });
  }

  private applyAcl(state: Znode): void {
    const known = this.znodes.get(state.path);
    // If the znode was written after the page, its event is more recent.
    if (known?.zxid !== state.zxid || (known.reason === 'acl') === (state.reason === 'acl')) return;
    this.apply({ event: 'changed', ...znodeOf(state), difference: 'acl' });
  }

  private onCursor(fields: JsonObject): void {
    const { reached } = this;
    this.cursor = parseLink('lastEvent', fields);
    if (this.cursor === undefined) return;
    const appliesAcls = fieldOf(fields, 'acl') === true;
    // Another `picket.mqtt.publish` hides or reveals data without any transaction.
    if (reached && this.appliesAcls === !appliesAcls) this.restartAclCheck(0);
    this.appliesAcls = appliesAcls;
    if (this.cursor.stream !== reached?.stream) return;
    const zxid = parseZxid(fieldOf(fields, 'zxid')) ?? 0;
    // The transaction is complete. A leader that has restarted since could not confirm that.
    if (this.isNext(this.cursor) && zxid >= reached.zxid)
      this.advance({ ...reached, ...endOf(reached.zxid) });
    this.acls.onAnnounced(fieldOf(fields, 'aclZxid'), Math.min(zxid, reached.zxid));
    this.proceed();
  }

  private onReply(reply: JsonObject): void {
    const { request, load } = this;
    const { id, error, events, znodes, next, end } = reply;
    if (request === undefined || id !== request.id) return;
    // Another client can send a request under this name and id, which must not hide any change.
    if (error !== 'invalid' && JSON.stringify(fieldOf(reply, 'request')) !== request.payload)
      return;
    if (error !== undefined) return this.onError(reply, request);
    const position = decodePosition(fieldOf(reply, 'position'));
    if (position === undefined) return;
    if (request.op === 'events') {
      for (const change of itemsOf(events).filter(isChange)) {
        const at = decodePosition(change);
        if (at !== undefined) this.advance(at, change);
      }
      this.advance(position);
      this.quietTicks = 0;
      this.mayBeBehind ||= end !== true;
    } else if (load !== undefined) {
      if (this.reached === undefined) this.acls = new AclCheck(position.zxid);
      this.reached ??= position;
      for (const znode of itemsOf(znodes).filter(isZnode)) load.addZnode(znode);
      load.next = next;
      if (end === true) load.end = position;
    } else if (position.stream === this.reached?.stream) {
      this.acls.addPage({ position, next, znodes: itemsOf(znodes).filter(isZnode) });
    } else this.restartAclCheck();
    if (position.stream === this.reached?.stream)
      this.acls.onAnnounced(fieldOf(reply, 'aclZxid'), position.zxid);
    const waiting = this.held.filter((event) => !this.accept(event));
    this.mayBeBehind ||= waiting.length > 0;
    // Keep them while the gap is being filled, or pages would have to outrun the live events.
    this.held = request.op === 'events' && end === true ? [] : waiting;
    this.heldChars = this.held.reduce((sum, { chars }) => sum + chars, 0);
    this.request = undefined;
    this.report(undefined);
    this.proceed(request.op === 'events');
  }

  /** The leader has changed. Its next page of events shows whether a new check is needed. */
  private restartAclCheck(checkedTo = this.acls.checkedTo): void {
    this.acls = new AclCheck(checkedTo);
    this.mayBeBehind = true;
    if (!this.load && this.request?.op === 'state') this.request = undefined;
  }

  private onError({ error, message }: JsonObject, request: Request): void {
    if (request.op === 'state' && !this.load && error === 'expired') {
      this.restartAclCheck();
      this.proceed();
    } else if (error === 'tooOld' && request.from !== this.reached) {
      // Live events have advanced the position since, possibly into the buffer.
      this.askForEvents();
    } else if (error === 'tooOld' || error === 'otherStream') this.reload(error);
    else if (error === 'expired') this.reload(undefined);
    else if (error !== 'ahead') this.report(`the leader refuses the request: ${message}`);
    else {
      request.firstAheadTicks ??= request.ticks;
      if (request.ticks - request.firstAheadTicks >= AHEAD_TICKS_MAX) this.reload('otherStream');
    }
  }

  private reload(reason: ReloadReason | undefined): void {
    const { load, reached } = this;
    this.load = load
      ? new TreeLoad(load.reason, load.oldStream)
      : new TreeLoad(reason, reached?.stream);
    this.reached = undefined;
    this.request = undefined;
    this.report(undefined);
    this.proceed();
  }

  /** Applies what is complete, and sends the next request. The two kinds take turns. */
  private proceed(prefersState = false): void {
    this.finishLoad();
    const { load, reached, mayBeBehind, acls } = this;
    if (reached && !load) acls.applyPage(reached, (state) => this.applyAcl(state));
    if (this.request !== undefined || this.isPaused) return;
    const needsPage = load ? load.end === undefined : acls.needsPage;
    if (reached === undefined || (needsPage && (prefersState || !mayBeBehind))) {
      this.ask('state', load ? { next: load.next } : acls.request());
    } else if (mayBeBehind || load !== undefined || acls.needsEvents) this.askForEvents();
  }

  private askForEvents(): void {
    this.mayBeBehind = false;
    this.cursor = undefined;
    this.ask('events', { after: this.reached && encodePosition(this.reached) });
  }

  private finishLoad(): void {
    const { load, reached, znodes } = this;
    if (load?.end === undefined || reached === undefined || isAfter(load.end, reached)) return;
    this.load = undefined;
    const before = new Map(this.listeners.size > 0 ? znodes : []);
    znodes.clear();
    for (const znode of load.finish()) znodes.set(znode.path, znode);
    // The history can also have been replaced since the reload began.
    const reason = load.reason && (reached.stream === load.oldStream ? load.reason : 'otherStream');
    for (const listener of this.listeners) listener.onState(before, reason ?? 'initial');
    this.options.onState?.(znodes, reason);
    if (!this.hasProblem) this.report(undefined);
  }

  private ask(op: Request['op'], fields: JsonObject): void {
    const { path, pageBytes } = this.options;
    this.lastId += 1;
    const id = this.lastId;
    const payload = JSON.stringify({ id, op, path, pageBytes, ...fields });
    this.request = { id, op, payload, from: this.reached, ticks: 0, retryAtTicks: 0 };
    this.send(this.request, RETRY_TICKS_MIN);
  }

  private send(request: Request, waitTicks: number): void {
    const { topic, name, publish } = this.options;
    request.retryAtTicks = request.ticks + Math.min(waitTicks, RETRY_TICKS_MAX);
    publish(requestTopic(topic, name), request.payload);
  }

  private report(problem: string | undefined): void {
    const { load, options } = this;
    this.hasProblem = problem !== undefined;
    const warning =
      load?.reason && options.warnsOfReload?.()
        ? `changes of ${options.path} were missed (${load.reason}), and onChange does not get ` +
          'them; use changes(), or pass onState to get the reloaded state'
        : undefined;
    const status = problem ?? warning;
    if (status === this.status) return;
    this.status = status;
    options.onStatus?.(status);
  }
}

function isZnode(value: unknown): value is Znode {
  const { path, zxid } = fieldsOf(value);
  return typeof path === 'string' && typeof zxid === 'string';
}

function isChange(value: unknown): value is Change {
  const { event } = fieldsOf(value);
  return isZnode(value) && (event === 'created' || event === 'changed' || event === 'deleted');
}
