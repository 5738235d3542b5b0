/**
 * One bug for each way to break a premise of "The sync probe" and "Renewals" in
 * docs/reference/consistency.md. The numbers are those of its argument.
 */
import type { Bug } from './bug.ts';

const LEASE = { test: 'unit/client/library/lease.test', seedsMax: 0 };
const TIMING = { test: 'unit/core/session-timing.test', seedsMax: 0 };
const PROBE = { test: 'unit/server/sessions/sync-probe.test', seedsMax: 0 };
const RENEWALS = { test: 'unit/server/sessions/renewals.test', seedsMax: 0 };
const RESUMED = { test: 'unit/server/sessions/resumed-sessions.test', seedsMax: 0 };
const LEADER = { test: 'unit/server/proposals/leader-sessions.test', seedsMax: 0 };
const LEADER_RENEWALS = { test: 'unit/server/proposals/renewals.test', seedsMax: 0 };
const SCENARIOS = { test: 'scenario/sessions.test', seedsMax: 0 };
const SYNC_ROUNDS = { test: 'unit/core/zab/sync-confirmation.test', seedsMax: 0 };
const RENEWAL_ROUNDS = { test: 'unit/core/zab/renewal-confirmation.test', seedsMax: 0 };
const FEATURES = { test: 'unit/core/zab/session-features.test', seedsMax: 0 };
const DISCOVERY = { test: 'unit/core/zab/leader-discovery.test', seedsMax: 0 };
const LEADER_SYNC = { test: 'unit/core/zab/leader-sync.test', seedsMax: 0 };
const TRANSFER = { test: 'unit/core/zab/leadership-transfer.test', seedsMax: 0 };
const WHOLE_SERVER = { test: 'sim/applications/premises.slow', seedsMax: 0 };

export const RENEWAL_BUGS: readonly Bug[] = [
  // Probe: the confirmed path means that a quorum has answered a later ping.
  // See also sync-not-confirmed and earlier-ping-confirms-sync.
  {
    name: 'lost-response-confirms-probe',
    description: 'a probe that a later write completes is confirmed',
    file: 'server/sessions/client-session',
    from: 'this.syncDone(false)',
    to: 'this.syncDone(true)',
    ...PROBE,
  },
  {
    name: 'every-probe-confirmed',
    description: 'a server confirms a probe whatever its leader has done',
    file: 'server/sessions/client-session',
    from: 'isConfirmed && head.path',
    to: 'head.path',
    ...PROBE,
  },
  {
    name: 'any-leader-confirms-probe',
    description: "a learner takes a ZooKeeper leader's response for a confirmation",
    file: 'server/proposals/learner-service',
    from: 'syncDone(this.leaderConfirmsSyncs)',
    to: 'syncDone(true)',
    ...RENEWALS,
  },
  {
    name: 'confirming-leader-assumed',
    description: 'a learner assumes that a leader without a trailer confirms syncs',
    file: 'core/zab/learner/leader-monitor',
    from: 'trailer.confirmsSyncs ?? false',
    to: 'true',
    ...FEATURES,
  },
  {
    name: 'kind-of-leader-not-passed-on',
    description: "a learner's service is not told that its leader confirms nothing",
    file: 'server/runtime/role-service',
    from: 'zab.leaderConfirmsSyncs',
    to: 'true',
    ...WHOLE_SERVER,
  },

  // Probe: a confirmed one renews the session.
  // See also sync-of-expired-session-confirmed.
  {
    name: 'probe-does-not-renew',
    description: 'the leader confirms a probe without restarting the timeout',
    file: 'server/proposals/leader-service',
    from: 'this.sessions.touch(session);',
    to: ';',
    ...SCENARIOS,
  },
  {
    name: 'probe-overtakes-expiry',
    description: 'a probe is answered before an earlier closeSession is committed',
    file: 'core/zab/leader/pending-syncs',
    from: 'sync.zxid > ctx.history.committed || ',
    to: '',
    ...SYNC_ROUNDS,
  },
  {
    name: 'expired-session-stays-connected',
    description: "a probe is confirmed after its session's expiry was applied",
    file: 'server/sessions/client-service',
    from: 'else if (txn.type === OpCode.closeSession)',
    to: 'else if (txn.type === OpCode.closeSession); else if (false)',
    ...PROBE,
  },

  // Probe: T is the shortest timeout that the session has had.
  // See also resumed-session-outlasts-its-timeout, which combines the first two.
  {
    name: 'server-grants-longer-timeout',
    description: 'a resumed session gets more than the next leader would grant',
    file: 'server/sessions/handshake',
    from: 'Math.min(client.timeoutMs, storedMs)',
    to: 'client.timeoutMs',
    ...RESUMED,
  },
  {
    name: 'client-accepts-longer-timeout',
    description: 'a client relies on the timeout of its last handshake',
    file: 'client/session/zookeeper-session',
    from: 'this.hasRealSession ? this.grantedTimeoutMs : Infinity',
    to: 'Infinity',
    ...LEASE,
  },
  {
    name: 'handshake-brings-expiry-forward',
    description: 'a shorter timeout applies before the client knows of it',
    file: 'core/tree/sessions/session-tracker',
    from: 'deadlineMs <= session.deadlineMs',
    to: 'deadlineMs === session.deadlineMs',
    ...LEADER,
  },

  // Holder: it trusts its lock only until s + 2T/3, less the time to stop its work.
  // See also suspension-extends-a-lease, and lease-never-ends in the suite recipe-bugs.
  {
    name: 'lease-ignores-clock-rates',
    description: "the lease leaves no margin for a server's faster clock",
    file: 'core/session-timing',
    from: 'lease: 1 / 2',
    to: 'lease: 2 / 3',
    ...TIMING,
  },
  {
    name: 'lease-lasts-whole-timeout',
    description: 'a holder trusts its lock for the whole session timeout',
    file: 'client/library/lease',
    from: ' * TIMING.lease',
    to: '',
    ...LEASE,
  },
  {
    name: 'lease-runs-from-reply',
    description: 'the lease runs from the reply to a renewal',
    file: 'client/library/lease',
    from: 'this.confirm(syncedAtMs)',
    to: 'this.confirm(this.env.nowMs())',
    ...LEASE,
  },
  {
    name: 'lease-runs-from-create-reply',
    description: "the lease runs from the reply to the contender's create",
    file: 'client/library/create',
    from: 'confirmWrite(sentAtMs)',
    to: 'confirmWrite(client.env.nowMs())',
    ...LEASE,
  },
  {
    name: 'lease-runs-from-fence-reply',
    description: 'the lease runs from the reply to the write that replaces a probe',
    file: 'client/library/lease',
    from: 'confirmWrite(writtenAtMs)',
    to: 'confirmWrite(this.env.nowMs())',
    ...LEASE,
  },
  {
    name: 'renewal-before-suspension-counts',
    description: "a renewal's age omits a suspension of the machine",
    file: 'client/library/lease',
    from: 'sentAtMs >= this.wokeAtMs',
    to: 'true',
    ...LEASE,
  },
  {
    name: 'lock-granted-without-lease',
    description: 'a lock is granted although its lease is nearly over',
    file: 'client/library/recipes/held-lock',
    from: '!lease.isFresh',
    to: 'false',
    ...LEASE,
  },
  {
    name: 'lease-end-signalled-late',
    description: "a lock's signal aborts up to a renewal interval late",
    file: 'client/library/lease',
    from: 'intervalMs - (ageMs % intervalMs)',
    to: 'intervalMs',
    ...LEASE,
  },
  {
    name: 'paused-holder-trusts-its-timer',
    description: 'isHeld is true after a pause, until a timer fires',
    file: 'client/library/recipes/held-lock',
    from: 'this.#znode.session.lease.expireIfDue();',
    to: '',
    ...LEASE,
  },
  {
    name: 'late-confirmation-revives-lease',
    description: 'a holder is not told of a gap in its lease',
    file: 'client/library/lease',
    from: 'confirm(sentAtMs: number): void {',
    to: 'confirm(sentAtMs) { this.confirmedAtMs = Math.max(this.confirmedAtMs, sentAtMs);',
    ...LEASE,
  },

  // Holder: only the confirmed path counts, or else a committed write.
  // See also any-sync-is-trusted in the suite recipe-bugs.
  {
    name: 'unchanged-path-counts',
    description: 'any reply to a probe extends the lease',
    file: 'client/session/zookeeper-client',
    from: '=== SYNC_CONFIRMED_PATH',
    to: "!== ''",
    ...LEASE,
  },
  {
    name: 'failed-write-extends-lease',
    description: 'a write that reached no quorum extends the lease',
    file: 'client/library/lease',
    from: '!(isCheckFailure && error instanceof MultiError)',
    to: 'false',
    ...LEASE,
  },
  {
    name: 'write-after-pause-extends-lease',
    description: 'a write counts although the session may be about to expire',
    file: 'client/library/lease',
    from: '!this.followsPause(sentAtMs)',
    to: 'true',
    ...LEASE,
  },

  // Holder: it sends one renewal at a time, with the xid -80, and keeps pinging.
  {
    name: 'two-renewals-in-flight',
    description: 'the reply to one renewal confirms a later one',
    file: 'client/session/zookeeper-session',
    from: ' && this.renewal === undefined',
    to: '',
    ...LEASE,
  },
  {
    name: 'renewal-sent-as-probe',
    description: 'a renewal has an ordinary xid, and waits for the disks',
    file: 'client/session/zookeeper-session',
    from: 'call.request === RENEWAL',
    to: 'false',
    ...LEASE,
  },
  {
    name: 'lost-renewal-never-fails',
    description: 'a holder stops renewing after a lost connection',
    file: 'client/session/zookeeper-session',
    from: 'this.inFlight.push(this.renewal);',
    to: ';',
    ...LEASE,
  },
  {
    name: 'waiting-client-stops-pinging',
    description: 'a client does not ping while a request is unanswered',
    file: 'client/session/server-connection',
    from: 'this.pingInMs(nowMs) <= 0',
    to: 'this.pingInMs(nowMs) <= 0 && this.unanswered === 0',
    ...LEASE,
  },

  // The session's server: it confirms a renewal only with the leader's response to that renewal.
  // Any other becomes an ordinary probe.
  {
    name: 'earlier-response-confirms-renewal',
    description: 'the response to one renewal confirms a later one',
    file: 'server/sessions/renewals',
    from: 'renewal?.id !== id',
    to: 'renewal === undefined',
    ...RENEWALS,
  },
  {
    name: 'renewal-ids-repeat',
    description: 'all renewals have the same id',
    file: 'server/sessions/renewals',
    from: '(this.lastId + 1) | 0',
    to: '1',
    ...RENEWALS,
  },
  {
    name: 'second-renewal-replaces-first',
    description: 'two renewals in flight get one reply',
    file: 'server/sessions/renewals',
    from: ' || this.pending.has(session)',
    to: '',
    ...RENEWALS,
  },
  {
    name: 'refused-renewal-confirmed',
    description: 'a server confirms a renewal that the leader has refused',
    file: 'server/sessions/renewals',
    from: 'if (isConfirmed)',
    to: 'if (true)',
    ...RENEWALS,
  },
  {
    name: 'refusal-of-renewal-overlooked',
    description: 'a learner takes any response to a renewal for a confirmation',
    file: 'server/proposals/learner-service',
    from: 'message.id, isValid',
    to: 'message.id, true',
    ...RENEWALS,
  },
  {
    name: 'refused-renewal-dropped',
    description: 'a refused renewal gets no reply',
    file: 'server/sessions/renewals',
    from: 'this.host.admission.submit(session, FRAME);',
    to: ';',
    ...RENEWALS,
  },
  {
    name: 'renewal-confirmed-without-leader',
    description: 'a server confirms a renewal that its leader does not support',
    file: 'server/sessions/renewals',
    from: 'this.complete(session, id, false)',
    to: 'this.complete(session, id, true)',
    ...RENEWALS,
  },
  {
    name: 'renewal-waits-for-zookeeper',
    description: 'a learner awaits a response that its leader never sends',
    file: 'server/proposals/learner-service',
    from: 'return this.leaderRenewsSessions;',
    to: 'return true;',
    ...RENEWALS,
  },
  {
    name: 'renewing-leader-assumed',
    description: 'a learner sends renewals to a leader that does not know them',
    file: 'core/zab/learner/leader-monitor',
    from: 'trailer.renewsSessions ?? false',
    to: 'true',
    ...FEATURES,
  },
  {
    name: 'renewal-lost-with-leader',
    description: 'a renewal is not repeated with the next leader',
    file: 'server/sessions/client-service',
    from: 'this.renewals.forward(session);',
    to: '',
    ...RENEWALS,
  },

  // The leader: it replies after a quorum has answered a new round of pings.
  // See also renewal-not-confirmed.
  {
    name: 'renewal-answered-at-once',
    description: 'the leader responds to a renewal without a round',
    file: 'server/proposals/leader-service',
    from: 'this.awaitQuorum(null, false, () => respond(true))',
    to: 'respond(true)',
    ...LEADER,
  },
  {
    name: 'renewal-joins-round-in-flight',
    description: 'a ping that was sent before a renewal confirms it',
    file: 'core/zab/leader/pending-syncs',
    from: 'round: this.nextRound()',
    to: 'round: Math.min(this.nextRound(), this.confirmedRound + 1)',
    ...RENEWAL_ROUNDS,
  },
  {
    name: 'unsent-round-answered',
    description: 'an answer counts for a round that no ping has carried',
    file: 'core/zab/leader/pending-syncs',
    from: ' || round > this.sentRound',
    to: '',
    ...SYNC_ROUNDS,
  },
  {
    name: 'unasked-response-has-a-round',
    description: 'a follower answers a round that it has not seen',
    file: 'core/zab/learner/learner',
    from: 'this.answerPing(0)',
    to: 'this.answerPing(ctx.history.last)',
    ...RENEWAL_ROUNDS,
  },

  // 1. Earlier leaders: this one has applied their surviving transactions, and renews only a
  // session in its tree.
  // See also votes-ignore-the-history.
  {
    name: 'leader-serves-before-applying',
    description: 'a new leader serves without applying its history',
    file: 'core/zab/leader/leader',
    from: 'this.ctx.commitTo(history.last);',
    to: '',
    ...LEADER_SYNC,
  },
  {
    name: 'session-outside-tree-renewed',
    description: 'a session is renewed before its creation is committed',
    file: 'server/proposals/leader-sessions',
    from: 'this.options.replica.tree.sessions.has(session) && ',
    to: '',
    ...LEADER_RENEWALS,
  },

  // 2. This leader: it restarts the timeout, and refuses a session that has timed out or is
  // closing.
  // See also renewal-overtakes-expiry.
  {
    name: 'renewal-does-not-restart-timeout',
    description: 'the leader confirms a renewal and keeps the old deadline',
    file: 'server/proposals/leader-sessions',
    from: '&& this.touch(session)',
    to: '&& this.has(session) && !this.awaitsClose(session)',
    ...LEADER_RENEWALS,
  },
  {
    name: 'deadline-rounded-down',
    description: 'a session expires up to a step before its timeout',
    file: 'core/tree/sessions/session-tracker',
    from: 'Math.floor(expiryMs / this.stepMs) + 1',
    to: 'Math.floor(expiryMs / this.stepMs)',
    ...LEADER,
  },
  {
    name: 'timed-out-session-renewed',
    description: 'a session is renewed while its closeSession is queued',
    file: 'core/tree/sessions/session-tracker',
    from: 'session.isExpired = true;',
    to: '',
    ...LEADER,
  },
  {
    name: 'closing-session-renewed',
    description: 'a session is renewed while its closeSession is in flight',
    file: 'server/proposals/leader-service',
    from: 'this.sessions.closeProposed(session);',
    to: ';',
    ...LEADER_RENEWALS,
  },

  // 3. Later leaders: each grants a full timeout, and needs a voter of the confirming quorum.
  // See also new-leader-shortens-sessions, quorum-minus-one and promise-forgotten.
  {
    name: 'minority-confirms',
    description: 'the answer of any one follower confirms a round',
    file: 'core/zab/leader/pending-syncs',
    from: '!verifier.containsQuorum(voters)',
    to: 'voters.size < Math.min(2, verifier.participants.size)',
    ...SYNC_ROUNDS,
  },
  {
    name: 'learner-without-vote-confirms',
    description: 'a learner that has lost its data counts in a round',
    file: 'core/zab/leader/pending-syncs',
    from: '!handler.isCounted || round',
    to: 'round',
    ...SYNC_ROUNDS,
  },
  {
    name: 'leader-begins-without-promises',
    description: 'a new leader does not wait for a quorum to leave the old one',
    file: 'core/zab/leader/leader',
    from: '!this.epochAcks.isReached',
    to: 'false',
    ...DISCOVERY,
  },

  // 4. Leadership transfers: the successor begins only after this leader's last message, and this
  // leader accepts no renewal once it has stopped proposing.
  {
    name: 'successor-begins-unasked',
    description: 'a successor begins when its link to the leader breaks',
    file: 'core/zab/learner/learner',
    from: 'this.succession.promiseEpoch(message, link)',
    to: 'this.succession.promiseEpoch((this.successor = message), link)',
    ...RENEWAL_ROUNDS,
  },
  {
    name: 'stop-of-proposals-not-announced',
    description: 'the core does not announce that it has stopped proposing',
    file: 'core/zab/leader/leadership-transfer',
    from: "this.ctx.put({ type: 'stopProposing' });",
    to: '',
    ...TRANSFER,
  },
  {
    name: 'stop-of-proposals-ignored',
    description: "the leader's service runs on during a transfer",
    file: 'server/runtime/peer-runtime',
    from: 'return this.service.leaderService?.stop();',
    to: 'return;',
    ...WHOLE_SERVER,
  },
  {
    name: 'stopped-leader-renews',
    description: 'a leader that has stopped proposing accepts a renewal',
    file: 'server/proposals/leader-service',
    from: 'renewFor(session: SessionId, respond: (isValid: boolean) => void): void {',
    to: 'renewFor(session, respond) { this.isStopped = false;',
    ...LEADER_RENEWALS,
  },
  {
    name: 'stopped-leader-confirms-probe',
    description: 'a leader that has stopped proposing accepts a probe',
    file: 'server/proposals/leader-service',
    from: 'enqueue(origin: RequestOrigin, bytes: number, action: () => void): void {',
    to: 'enqueue(origin, bytes, action) { if (this.isStopped) return action();',
    ...LEADER_RENEWALS,
  },

  // 5. Reconfigurations: while one is pending, the pings need a quorum of both configurations.
  // See also new-voters-not-asked and old-voters-not-asked.
  {
    name: 'old-voters-alone-confirm',
    description: 'a round needs no quorum of the pending configuration',
    file: 'core/zab/leader/pending-syncs',
    from: 'verifier.containsQuorum(voters)',
    to: '(verifier.committed ?? verifier).containsQuorum(voters)',
    ...RENEWAL_ROUNDS,
  },
  {
    name: 'new-voters-alone-confirm',
    description: 'a round needs no quorum of the committed configuration',
    file: 'core/zab/leader/pending-syncs',
    from: 'verifier.containsQuorum(voters)',
    to: '(verifier.pending ?? verifier).containsQuorum(voters)',
    ...RENEWAL_ROUNDS,
  },
];
