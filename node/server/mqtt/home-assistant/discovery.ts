/**
 * Announces the ensemble to Home Assistant. One server, the reporter, publishes all devices and the
 * ensemble's summary. The reporter is not always the leader: there may be no leader, or it may have
 * no MQTT bridge. The device messages are retained, so they survive a restart of Home Assistant.
 *
 * `<base>/discovery` lists the device topics. From that list any server can remove the devices
 * later, even after Home Assistant's discovery prefix has been deleted from its configuration.
 */

import { parseFields } from '../../../common/formats/json.ts';
import type { EnsembleView } from '../../../core/boards/board-report.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import type { Cancel, Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import { type PeerState, STOPPED } from '../envelope.ts';
import type { BridgeLimits } from '../limits.ts';
import type { Outbox } from '../outbox.ts';
import { discoveryTopic, ensembleTopic } from '../topics.ts';
import { watchBirth } from './birth-watch.ts';
import { deviceMessages, isDeviceTopic } from './devices.ts';
import { type BatchResult, type OpenLink, publishBatch } from './publish-batch.ts';

export interface DiscoveryOptions {
  readonly base: string;
  readonly sid: number;
  readonly outbox: Outbox;
  readonly clock: Clock;
  readonly limits: BridgeLimits;
  readonly log: Log;
  /** Undefined if discovery is off on this server. */
  readonly homeAssistantPrefix: string | undefined;
  readonly openLink: OpenLink;
  /** Gets each list published on `<base>/discovery`: the broker's ACL may block reading it back. */
  readonly onAnnounced: (payload: string) => void;
  /** This server is no longer the reporter. Its last messages may have replaced its successor's. */
  readonly onResigned: () => void;
}

export interface DiscoveryInput {
  readonly view: EnsembleView;
  /** By sid, the states of the servers that have a bridge, including this one. */
  readonly states: ReadonlyMap<number, PeerState>;
  /** The payload of `<base>/discovery`. */
  readonly announced: string;
}

/** Payloads by topic. */
type Devices = ReadonlyMap<string, string>;

const REFRESHES_UNTIL_EXPIRY = 3;

export class Discovery {
  private readonly options: DiscoveryOptions;
  /** The devices that the broker should retain; undefined if another server is responsible. */
  private wanted: Devices | undefined;
  private announced = '';
  /** What this server has published since it became the reporter. */
  private publishedDevices = '';
  private publishedSummary = '';
  private summary = '';
  /** Set while a batch is scheduled or running. */
  private cancelBatch: Cancel | undefined;
  private cancelSummaryRepublish: Cancel | undefined;
  private cancelBirthWatch: Cancel | undefined;
  /** The scheduled batch repeats a failed one. */
  private isRetryPending = false;
  private loggedProblem = '';

  constructor(options: DiscoveryOptions) {
    this.options = options;
  }

  update(input: DiscoveryInput): void {
    const { homeAssistantPrefix: prefix } = this.options;
    this.announced = input.announced;
    const wasReporter = prefix !== undefined && this.wanted !== undefined;
    this.wanted = this.wantedDevices(input);
    if (this.wanted === undefined) {
      this.pause();
      if (wasReporter) this.options.onResigned();
      return;
    }
    this.summary = prefix === undefined ? '' : encodeSummary(input.view);
    if (this.summary !== this.publishedSummary) this.publishSummary();
    if (prefix !== undefined)
      this.cancelBirthWatch ??= watchBirth(this.options, prefix, () => this.republish());
    this.scheduleBatch();
  }

  /** Publishes the devices again if this server is the reporter, without waiting for a retry. */
  republish(): void {
    this.invalidate();
    if (this.isRetryPending) this.endBatch();
    this.scheduleBatch();
  }

  /** Makes the next update republish the summary. */
  invalidateSummary(): void {
    this.publishedSummary = '';
  }

  /** Makes the next update republish the devices too. */
  invalidate(): void {
    this.publishedDevices = '';
    this.invalidateSummary();
  }

  pause(): void {
    this.wanted = undefined;
    this.endBatch();
    this.cancelSummaryRepublish?.();
    this.cancelBirthWatch?.();
    this.cancelBirthWatch = undefined;
    this.invalidate();
  }

  private scheduleBatch(): void {
    const { clock, limits } = this.options;
    if (this.cancelBatch !== undefined || !this.isOutdated) return;
    // Wait briefly, so that the many changes of a startup or an election go out in one batch.
    this.cancelBatch = clock.after(limits.cursorWaitMs, () => this.publishDevices());
  }

  private endBatch(): void {
    this.cancelBatch?.();
    this.cancelBatch = undefined;
    this.isRetryPending = false;
  }

  private wantedDevices(input: DiscoveryInput): Devices | undefined {
    const { base, sid, limits, homeAssistantPrefix: prefix } = this.options;
    const { view, states, announced } = input;
    if (prefix === undefined) {
      const isAnnounced = decodeList(announced) !== undefined;
      return isAnnounced && isSwitchedOff(input) ? new Map() : undefined;
    }
    if (reporterOf(input) !== sid) return undefined;
    const members = view.boards.map((it) => ({ ...it, hasBridge: states.has(it.sid) }));
    const expireAfterS = Math.ceil((REFRESHES_UNTIL_EXPIRY * limits.statusRefreshMs) / 1000);
    return deviceMessages({ base, prefix, members, expireAfterS });
  }

  /**
   * The device topics in `<base>/discovery`. Other topics are ignored, or anyone who can publish
   * the list could make the bridge clear any topic.
   */
  private get listed(): string[] {
    return (decodeList(this.announced) ?? []).filter((it) => isDeviceTopic(this.options.base, it));
  }

  private get isOutdated(): boolean {
    if (this.wanted === undefined) return false;
    const isListed = this.announced === this.encodeList([...this.wanted.keys()]);
    return !isListed || fingerprint(this.wanted) !== this.publishedDevices;
  }

  private publishSummary(): void {
    this.publishedSummary = this.summary;
    this.options.outbox.publish(ensembleTopic(this.options.base), this.summary, true);
  }

  private publishDevices(): void {
    const { wanted, listed } = this;
    this.endBatch();
    if (wanted === undefined || !this.isOutdated) return;
    this.publishedDevices = fingerprint(wanted);
    // List new devices first, so that the next reporter finds them if this one stops halfway.
    const added = [...wanted.keys()].filter((it) => !listed.includes(it));
    if (added.length > 0) {
      const { base, outbox } = this.options;
      outbox.publish(discoveryTopic(base), this.encodeList([...listed, ...added]), true);
    }
    const removals = listed.filter((it) => !wanted.has(it)).map((it) => [it, ''] as const);
    this.cancelBatch = publishBatch(this.options, new Map([...removals, ...wanted]), (result) =>
      this.onPublished(wanted, added, result),
    );
  }

  private onPublished(wanted: Devices, added: readonly string[], result: BatchResult): void {
    const { base, outbox, clock, limits, onAnnounced } = this.options;
    const { accepted, problem } = result;
    this.logProblem(problem);
    this.cancelBatch = undefined;
    if (problem !== '') {
      this.publishedDevices = '';
      this.isRetryPending = true;
      this.cancelBatch = clock.after(limits.discoveryRetryMs, () => this.publishDevices());
    }
    // Republish the summary: after an entity's configuration changes, Home Assistant shows it as
    // expired until its next state message.
    this.cancelSummaryRepublish?.();
    if (wanted.size === 0) this.publishSummary();
    else
      this.cancelSummaryRepublish = clock.after(limits.cursorWaitMs, () => this.publishSummary());
    const list = this.encodeList([
      ...this.listed.filter((it) => !accepted.has(it) && !added.includes(it)),
      ...[...accepted].filter((it) => wanted.has(it)),
    ]);
    outbox.publish(discoveryTopic(base), list, true);
    onAnnounced(list);
  }

  /** With discovery on, even an empty list is retained, to trigger the summary's later removal. */
  private encodeList(topics: readonly string[]): string {
    if (topics.length === 0 && this.options.homeAssistantPrefix === undefined) return '';
    return JSON.stringify({ topics: [...topics].sort() });
  }

  private logProblem(reason: string): void {
    const { log, homeAssistantPrefix: prefix } = this.options;
    const isNew = reason !== '' && reason !== this.loggedProblem;
    this.loggedProblem = reason;
    if (!isNew) return;
    log.warn(
      `MQTT bridge: cannot ${prefix === undefined ? 'remove' : 'publish'} the Home Assistant ` +
        `devices. Check that the broker's ACL allows ${prefix ?? 'PREFIX'}/device/#`,
      { reason },
    );
  }
}

/** Among the connected servers with discovery on: the leader, or else the lowest serving sid. */
function reporterOf({ view: { leaderSid }, states }: DiscoveryInput): number | undefined {
  const rank = (sid: number, role: string): number => {
    if (sid === leaderSid) return 0;
    // Probably a former leader that lost power, and whose last will has not arrived yet.
    if (role === 'leading' && leaderSid !== null) return 3;
    return isServingRole(role) ? 1 : 2;
  };
  const [first] = [...states]
    .filter(([, { state, homeAssistant }]) => homeAssistant && state !== 'offline')
    .sort(([a, one], [b, other]) => rank(a, one.state) - rank(b, other.state) || a - b);
  return first?.[0];
}

/**
 * Whether discovery is off in the ensemble. Failed servers may have it on, so the connected servers
 * must outnumber them. Otherwise an outage would remove the entities that report it.
 */
function isSwitchedOff({ states }: DiscoveryInput): boolean {
  const all = [...states.values()];
  const connected = all.filter(({ state }) => state !== 'offline');
  const failed = all.filter(({ state, reason }) => state === 'offline' && reason !== STOPPED);
  return connected.length > failed.length && !connected.some((it) => it.homeAssistant);
}

/** Null in the summary means unknown: only a Picket leader knows which servers follow it. */
function encodeSummary({ leaderSid, mayFail, boards }: EnsembleView): string {
  const roles = boards.map(({ sid, role }) => [sid, sid === leaderSid ? 'leading' : role]);
  return JSON.stringify({
    leader: leaderSid,
    toleratedFailures: mayFail === null || mayFail < 0 ? null : mayFail,
    roles: Object.fromEntries(roles),
  });
}

function fingerprint(devices: Devices): string {
  return JSON.stringify([...devices]);
}

/** Undefined if the payload is not a topic list, as when another program published it. */
function decodeList(payload: string): string[] | undefined {
  const { topics } = parseFields(payload);
  return Array.isArray(topics) ? topics.filter((it) => typeof it === 'string') : undefined;
}
