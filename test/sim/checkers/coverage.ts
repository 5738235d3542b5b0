/**
 * Coverage counters. They check nothing themselves, but show that a passing campaign exercised the
 * interesting cases. A counter that stays at 0 is a gap in coverage.
 */

import type { Incarnation } from '../../../firmware-host/host/incarnation-tracker.ts';
import { xidBitsOf } from '../../../node/core/request/cxid.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { epochOf, type Zxid } from '../../../node/core/zxid.ts';
import type { AppliedTxn } from '../../../node/storage/replica/replica.ts';
import { decodeCached } from '../../../node/tools/lab/checkers/attribution.ts';
import { parentOf } from '../../../node/tools/lab/checkers/znode-model.ts';
import type { Operation, SessionRecord } from '../../../node/tools/lab/clients/history.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Agreement } from './agreement.ts';
import type { Checker, CheckerContext } from './checker.ts';
import type { MqttChecker } from './mqtt.ts';

/** These occur only with host agents. */
export const HOST_AGENT_EVENTS = [
  'stopped server killed by its host agent',
  'silent server killed by its host agent',
  'dying gasp from its own host agent',
  'dying gasp from another host agent',
] as const;

/** These occur only with dynamic reconfiguration, and are counted by its checker. */
export const RECONFIG_EVENTS = [
  'reconfiguration',
  'all voters replaced',
  'reconfiguration truncated',
  'reconfiguration committed by the next leader',
  'SNAP across a reconfiguration',
  'configuration adopted from a vote',
  'removed server follows',
  'transfer by a removed leader',
  'designated leader',
  'empty card with an outdated file',
  'server returns that missed its removal',
  'power cut: leader writes a reconfiguration',
  'power cut: leader has flushed a reconfiguration',
  'power cut: leader writes an activation',
  'power cut: leader has flushed an activation',
  'power cut: learner writes a reconfiguration',
  'power cut: learner has flushed a reconfiguration',
  'power cut: learner writes an activation',
  'power cut: learner has flushed an activation',
] as const;

/** These occur only with repair, scrubbing or automatic voters. */
export const SELF_CARE_EVENTS = [
  'data set aside',
  'power cut during a repair',
  'backup restored',
  'scrub',
  'data rewritten',
  'power cut during a rewrite',
  'voter swapped',
  'voter swapped for health',
  'volatile voter swapped',
  'halted standby promoted',
  'voters increased',
  'voters reduced',
  'commit with two of seven boards',
] as const;

export const COVERAGE_EVENTS = [
  ...SELF_CARE_EVENTS,
  ...HOST_AGENT_EVENTS,
  ...RECONFIG_EVENTS,
  'election',
  'leader 1',
  'leader 2',
  'leader 3',
  'following',
  'observing',
  'DIFF',
  'TRUNC',
  'SNAP',
  'ACKEPOCH without a vote',
  'history committed by the next leader',
  'torn tail',
  'snapshot',
  'recovery from a snapshot',
  'snapshot kept',
  'segment purged',
  'segment recycled',
  'halt',
  'start refused',
  'damaged journal refused',
  'damaged snapshot skipped',
  'halt on a full disk',
  'halt on a failed flush',
  'connections broken by a storm',
  'observer starts empty',
  'session closed',
  'session expired',
  'session moved',
  'session outlives a leader',
  'write of a session that has moved',
  'write of a closed session',
  'unknown write took place',
  'unknown write did not',
  'multi',
  'multi failed',
  'event 1',
  'event 2',
  'event 3',
  'event 4',
  'leadership transfer',
  'container deleted',
  'TTL znode deleted',
  'deletion by the leader refused',
  'create under a znode being deleted',
  'write right after setACL',
  'quota recovered or received',
  'watches restored',
  'event for restored watches',
  'xid reused',
  'xid reused under another leader',
  'MQTT cursor resumed',
  'multi published by two leaders',
  'MQTT lock reported',
  'MQTT gap noticed',
  'MQTT lost tail noticed',
  'MQTT resync without a gap',
  'MQTT broker failover',
  'MQTT broker failover with the leader',
  'MQTT events replayed',
  'MQTT quiet subtree outlasts a busy one',
  'MQTT reload: tooOld',
  'MQTT reload: otherStream',
  'MQTT load interrupted by a new leader',
  'MQTT reply of a deposed leader',
  'error -101',
  'error -102',
  'error -103',
  'error -108',
  'error -110',
  'error -111',
  'error -125',
] as const;
export type CoverageEvent = (typeof COVERAGE_EVENTS)[number];

/** Events that are detected by the prefix of a log line. */
const LOG_PREFIXES: readonly (readonly [string, CoverageEvent])[] = [
  ['warning: truncated a torn journal tail', 'torn tail'],
  ['wrote a snapshot', 'snapshot'],
  ['keeps a snapshot', 'snapshot kept'],
  ['purges a segment', 'segment purged'],
  ['recycles a segment', 'segment recycled'],
  ['does not start', 'start refused'],
  ['does not start: the journal is damaged', 'damaged journal refused'],
  ['warning: the snapshot is damaged', 'damaged snapshot skipped'],
  ['halts with 21: storage failed: not enough free space', 'halt on a full disk'],
  ['halts with 21: storage failed: EIO: /data/', 'halt on a failed flush'],
  ['a reconnect storm breaks', 'connections broken by a storm'],
  ['is interrupted in a repair', 'power cut during a repair'],
  ['is interrupted in a rewrite', 'power cut during a rewrite'],
  ['is restored from a backup', 'backup restored'],
  ['gets an empty card', 'observer starts empty'],
  ['MQTT bridge: resuming from the cursor', 'MQTT cursor resumed'],
  ['the broker fails alone', 'MQTT broker failover'],
  ['the broker fails with the leader', 'MQTT broker failover with the leader'],
];

const FROM_SNAPSHOT = /^recovered snapshot=0x[1-9a-f]/;

const NAMES: ReadonlySet<string> = new Set(COVERAGE_EVENTS);

export class Coverage implements Checker {
  readonly counts = new Map<CoverageEvent, number>();
  private readonly scene: CheckerContext;
  private readonly agreement: Agreement;
  private readonly published: MqttChecker;
  /** When the first board applied the deletion of a container or TTL znode, by path. */
  private readonly deletedMs = new Map<string, number>();

  constructor(scene: CheckerContext, agreement: Agreement, published: MqttChecker) {
    this.published = published;
    this.scene = scene;
    this.agreement = agreement;
    scene.ensemble.log.onLine = (text) => {
      for (const [start, name] of LOG_PREFIXES) if (text.startsWith(start)) this.count(name);
      if (FROM_SNAPSHOT.test(text)) this.count('recovery from a snapshot');
    };
  }

  onStart({ peer }: SimBoard): void {
    const quotas = peer?.replica.tree.get('/zookeeper/quota');
    if (quotas !== undefined && quotas.numChildren > 0) this.count('quota recovered or received');
  }

  onTreeReplaced(board: SimBoard): void {
    this.onStart(board);
  }

  afterApply(_board: SimBoard, { header, txn }: AppliedTxn): void {
    if (txn.type !== OpCode.deleteContainer) return;
    const key = `${txn.path} ${header.zxid}`;
    if (this.deletedMs.has(key)) return;
    this.deletedMs.set(key, this.scene.ensemble.time.nowMs);
    this.count(txn.path.startsWith('/k') ? 'container deleted' : 'TTL znode deleted');
  }

  onZabStep(board: SimBoard, _input: unknown, outputs: readonly Output[]): void {
    const changesRole = outputs.some(({ type }) => type === 'role');
    if (changesRole && outputs.some((it) => it.type === 'send' && it.message.type === 'succeed')) {
      this.count('leadership transfer');
    }
    for (const output of outputs) {
      if (output.type === 'role') this.role(board, output.role);
      else if (output.type === 'sendSnapshot') this.count('SNAP');
      else if (output.type === 'send') this.countSync(output.message.type);
      if (output.type !== 'send' || output.message.type !== 'ackEpoch') continue;
      if (output.message.currentEpoch === -1) this.count('ACKEPOCH without a vote');
    }
  }

  beforeApply({ peer }: SimBoard, { zxid }: { readonly zxid: Zxid }): void {
    const leader = peer?.peer.leading ?? null;
    if (leader !== null && epochOf(zxid) < leader.establishedEpoch) {
      this.count('history committed by the next leader');
    }
    const { boards } = this.scene.ensemble;
    if (leader !== null && boards.length === 7 && boards.filter((it) => it.isRunning).length === 2)
      this.count('commit with two of seven boards');
  }

  onDyingGasp({ sid }: SimBoard, incarnation: Incarnation): void {
    const by = sid === incarnation.sid ? 'its own' : 'another';
    this.count(`dying gasp from ${by} host agent`);
  }

  onAgentKill({ host }: SimBoard): void {
    const isStopped = host.stateOf(host.processNumber) === 'T';
    this.count(`${isStopped ? 'stopped' : 'silent'} server killed by its host agent`);
  }

  onHalt(): void {
    this.count('halt');
  }

  finish(): void {
    const { history } = this.scene;
    for (const { type } of history.events) this.countIfKnown(`event ${type}`);
    for (const { end } of history.sessions) {
      if (end !== null) this.count(end.how === 'closed' ? 'session closed' : 'session expired');
    }
    const servers = new Map<SessionRecord, string>();
    for (const { session, server } of history.connections) {
      const previous = servers.get(session);
      if (previous !== undefined && previous !== server) this.count('session moved');
      servers.set(session, server);
    }
    this.countTransactions();
    this.countResponses(history.operations);
    this.countRaces(history.operations);
    this.count('multi published by two leaders', this.published.interrupted);
    const { gaps = 0, lostTails = 0, harmlessResyncs = 0 } = this.published.gaps?.counts ?? {};
    this.count('MQTT lock reported', this.published.lockReports);
    this.count('MQTT gap noticed', gaps);
    this.count('MQTT lost tail noticed', lostTails);
    this.count('MQTT resync without a gap', harmlessResyncs);
    const restored = history.events.filter(({ zxid }) => zxid === -1);
    this.count('event for restored watches', restored.length);
  }

  count(name: CoverageEvent, times = 1): void {
    if (times > 0) this.counts.set(name, (this.counts.get(name) ?? 0) + times);
  }

  /** Counts requests that raced with another operation. */
  private countRaces(operations: readonly Operation[]): void {
    const epochs = new Map<string, number>();
    const deletions = [...this.deletedMs].map(([key, atMs]) => {
      const [path = '', zxid = ''] = key.split(' ');
      return { path, atMs, zxid: Number(zxid) };
    });
    let previous: Operation | undefined;
    for (const operation of operations) {
      const { request, session, xid, outcome, invokedMs } = operation;
      if (request.type === OpCode.setWatches) this.count('watches restored');
      else if (previous?.request.type === OpCode.setAcl && previous.session === session) {
        if (previous.invokedMs === invokedMs) this.count('write right after setACL');
      }
      previous = operation;
      if (!('zxid' in outcome) || xid < 0) continue;
      const key = `${session.id.hi} ${session.id.lo} ${xid}`;
      const epoch = epochs.get(key);
      if (epoch !== undefined) this.count('xid reused');
      if (epoch !== undefined && epoch !== epochOf(outcome.zxid)) {
        this.count('xid reused under another leader');
      }
      epochs.set(key, epochOf(outcome.zxid));
      if (outcome.type !== 'error' || outcome.err !== -101 || !('flags' in request)) continue;
      const parentPath = parentOf(request.path);
      const isRace = deletions.some(
        ({ path, atMs, zxid }) => path === parentPath && invokedMs < atMs && zxid < outcome.zxid,
      );
      if (isRace) this.count('create under a znode being deleted');
    }
  }

  private countIfKnown(name: string): void {
    if (isCoverageEvent(name)) this.count(name);
  }

  private role({ sid }: SimBoard, role: string): void {
    if (role === 'leading') {
      this.count('election');
      this.countIfKnown(`leader ${sid}`);
    } else this.countIfKnown(role);
  }

  private countSync(type: string): void {
    if (type === 'diff') this.count('DIFF');
    else if (type === 'trunc') this.count('TRUNC');
  }

  private countTransactions(): void {
    const committedKeys = new Set<string>();
    for (const entry of this.agreement.committed) {
      const { header, txn } = decodeCached(entry);
      committedKeys.add(`${header.session} ${xidBitsOf(header.cxid)}`);
      if (txn.type === OpCode.error && txn.err === -111 && header.session.isNone) {
        this.count('deletion by the leader refused');
      }
      if (txn.type === OpCode.error && txn.err === -118) {
        this.count('write of a session that has moved');
      }
      if (txn.type === OpCode.error && txn.err === -112) {
        this.count('write of a closed session');
      }
    }
    for (const { session, xid, request, outcome } of this.scene.history.operations) {
      if (outcome.type !== 'unknown' || request.type !== OpCode.setData) continue;
      const isDone = committedKeys.has(`${session.id} ${xid}`);
      this.count(isDone ? 'unknown write took place' : 'unknown write did not');
    }
  }

  private countResponses(operations: readonly Operation[]): void {
    const epochs = new Map<SessionRecord, number>();
    for (const { session, request, outcome } of operations) {
      if (!('zxid' in outcome)) continue;
      const epoch = epochOf(outcome.zxid);
      const previous = epochs.get(session);
      if (previous !== undefined && previous < epoch) this.count('session outlives a leader');
      epochs.set(session, epoch);
      if (outcome.type === 'error') this.countIfKnown(`error ${outcome.err}`);
      else if (request.type === OpCode.multi) {
        const hasFailed = outcome.result.results?.some(({ err }) => err !== 0) === true;
        this.count(hasFailed ? 'multi failed' : 'multi');
      }
    }
  }
}

function isCoverageEvent(name: string): name is CoverageEvent {
  return NAMES.has(name);
}
