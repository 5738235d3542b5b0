/**
 * One bug for each way to break a premise of "Abandoned connections" and "Interrupted writes" in
 * docs/reference/consistency.md. The numbers are those of its argument. The "question" is the
 * multi that asks for the replies after the zxid z.
 */
import type { Bug } from './bug.ts';

const QUESTION = { test: 'unit/client/session/interrupted-writes.test', seedsMax: 0 };
const REPLAY = { test: 'unit/server/sessions/replay.test', seedsMax: 0 };
const RESUMED = { test: 'unit/server/sessions/resumed-sessions.test', seedsMax: 0 };
const RESULTS = { test: 'unit/server/sessions/recent-results.test', seedsMax: 0 };
const LEADER = { test: 'unit/server/proposals/leader-sessions.test', seedsMax: 0 };
const FEATURES = { test: 'unit/core/zab/session-features.test', seedsMax: 0 };
const LEARNER_SYNC = { test: 'unit/core/zab/learner-sync.test', seedsMax: 0 };
const WHOLE_SERVER = { test: 'sim/applications/premises.slow', seedsMax: 0 };

export const REPLAY_BUGS: readonly Bug[] = [
  // The fence, under the same leader: a write fails unless it came from the server of the session's
  // last handshake, and after that handshake.
  {
    name: 'former-server-may-write',
    description: 'the leader accepts a write through any server',
    file: 'core/tree/sessions/session-tracker',
    from: 'session.owner === owner',
    to: 'true',
    ...LEADER,
  },
  {
    name: 'handshake-does-not-move-session',
    description: 'the leader keeps a session with its former server',
    file: 'core/tree/sessions/session-tracker',
    from: 'session.owner = owner;',
    to: 'session.owner ??= owner;',
    ...LEADER,
  },
  {
    name: 'first-write-does-not-bind-session',
    description: 'a new leader lets two servers write until the next handshake',
    file: 'core/tree/sessions/session-tracker',
    from: 'session.owner ??= owner;',
    to: 'if (session.owner === null) return ErrorCode.ok;',
    ...LEADER,
  },
  {
    name: 'write-before-handshake-accepted',
    description: 'a write that a handshake has overtaken takes effect',
    file: 'core/tree/sessions/session-tracker',
    from: 'requestNumber <= session.resumedAfter',
    to: 'false',
    ...LEADER,
  },
  {
    name: 'earlier-connection-stays-open',
    description: "a server reads a session's old connection after its new one",
    file: 'server/sessions/handshake',
    from: 'previous !== undefined',
    to: 'false',
    ...REPLAY,
  },
  {
    name: 'queued-write-outlasts-handshake',
    description: 'a write from an old connection is forwarded after the handshake',
    file: 'server/sessions/handshake',
    from: 'this.host.admission.dropAbandoned(session);',
    to: '',
    ...RESUMED,
  },

  // The fence, under a later leader: the old server applies it before it serves again, and then
  // closes the connection.
  // See also abandoned-connection-stays-open and sync-taken-for-a-fence.
  {
    name: 'learner-serves-before-applying',
    description: 'a learner serves without applying what it has missed',
    file: 'core/zab/learner/learner',
    from: 'this.ctx.commitTo(this.commitZxid);',
    to: '',
    ...LEARNER_SYNC,
  },
  {
    name: 'snapshot-hides-the-fence',
    description: 'a server keeps its connections after a snapshot from the leader',
    file: 'server/runtime/peer-runtime',
    from: 'this.clients.onTreeReplaced();',
    to: '',
    ...WHOLE_SERVER,
  },
  {
    name: 'queued-write-outlasts-leader',
    description: "a closed connection's queued write goes to the next leader",
    file: 'server/sessions/limits/admission',
    from: 'this.dropAbandoned();',
    to: '',
    ...RESUMED,
  },
  {
    name: 'rejected-write-taken-for-a-fence',
    description: "a write that came too late closes the session's new connection",
    file: 'server/sessions/client-service',
    from: ' && !isSessionMoved(result)',
    to: '',
    ...RESUMED,
  },

  // Xids: a server recognizes its own writes by their cxids, which differ between connections. The
  // library never reuses an xid, and keeps its own.
  // See also answer-of-the-last-connection and doubtful-xids-believed.
  {
    name: 'fence-taken-for-own-write',
    description: 'a server misses the fence while the old connection awaits a write',
    file: 'server/sessions/session-queue',
    from: ' && head.cxid === cxid',
    to: '',
    ...REPLAY,
  },
  {
    name: 'restarted-xids-kept',
    description: 'a server misses a fence that has the xid of its own write',
    file: 'server/sessions/handshake',
    from: 'client.session.resumedAtSid = this.options.sid;',
    to: ';',
    ...RESUMED,
  },
  {
    name: 'cxid-lacks-server-id',
    description: 'two resumed connections have the same cxids',
    file: 'server/sessions/client-session',
    from: 'resumedCxid(this.resumedAtSid, xid)',
    to: 'resumedCxid(0, xid)',
    ...RESUMED,
  },
  {
    name: 'library-xids-replaced',
    description: 'the library finds no reply under the xid of an applied write',
    file: 'server/sessions/handshake',
    from: ' && !wantsReplay',
    to: '',
    ...REPLAY,
  },
  {
    name: 'xids-restart',
    description: 'a write has the xid of one on an earlier connection',
    file: 'client/session/zookeeper-session',
    from: 'this.lastHost = host;',
    to: 'this.lastHost = host; this.lastXid = 0;',
    ...QUESTION,
  },

  // 1. The request is a fence: it is the connection's first write, and the leader has accepted it.
  // See also interrupted-writes-stay-unknown.
  {
    name: 'question-is-not-first',
    description: 'a write that has waited for the connection precedes the question',
    file: 'client/session/zookeeper-session',
    from: 'requestReplay(): void {',
    to: 'requestReplay(): void { for (const it of this.queuedCalls.splice(0)) this.sendCall(it);',
    ...QUESTION,
  },
  {
    name: 'any-write-may-ask',
    description: 'a server searches its results for every write',
    file: 'server/sessions/client-session',
    from: 'this.hasWritten = true;',
    to: '',
    ...REPLAY,
  },
  {
    name: 'refused-question-answered',
    description: 'a server returns replies although the question is no fence',
    file: 'server/sessions/client-session',
    from: '!isFence || ',
    to: '',
    ...REPLAY,
  },

  // 2. The write's zxid is above z: the client notes z when it sends, and asks with the oldest.
  {
    name: 'zxid-noted-at-failure',
    description: 'the client asks from the last zxid before the connection ended',
    file: 'client/session/zookeeper-session',
    from: 'this.interrupted.add(call)',
    to: 'this.interrupted.add({ ...call, sinceZxid: this.lastZxidSeen })',
    ...QUESTION,
  },
  {
    name: 'unseen-zxid-noted',
    description: 'the client notes a zxid that the write itself may get',
    file: 'client/session/zookeeper-session',
    from: 'call.sinceZxid = this.lastZxidSeen',
    to: 'call.sinceZxid = this.lastZxidSeen + 1',
    ...QUESTION,
  },
  {
    name: 'newest-zxid-asked',
    description: 'the client asks from the zxid of its last interrupted write',
    file: 'client/session/interrupted-writes',
    from: 'this.calls[0]',
    to: 'this.calls.at(-1)',
    ...QUESTION,
  },
  {
    name: 'zxid-of-question-misread',
    description: 'a server reads the zxid in the path as a decimal number',
    file: 'common/jute/replay',
    from: '`0x${',
    to: '`${',
    ...REPLAY,
  },
  {
    name: 'first-reply-skipped',
    description: 'a server omits the transaction that directly follows z',
    file: 'server/sessions/recent-results',
    from: 'zxid <= sinceZxid ||',
    to: 'zxid <= sinceZxid + 1 ||',
    ...RESULTS,
  },
  {
    name: 'idle-holder-keeps-old-zxid',
    description: 'an idle holder asks from a zxid that was evicted long ago',
    file: 'server/sessions/client-session',
    from: 'this.wantsReplay && isInOrder',
    to: 'false',
    ...REPLAY,
  },

  // 3. The replies are complete, or else the outcome stays unknown.
  // See also results-before-a-restart-assumed, results-in-a-snapshot-assumed and
  // sent-write-reported-not-done.
  {
    name: 'results-since-zxid-zero-assumed',
    description: 'a restarted server believes that it has every result',
    file: 'server/sessions/client-service',
    from: 'new RecentResults(options.replica.tree.lastZxid)',
    to: 'new RecentResults(0)',
    ...WHOLE_SERVER,
  },
  {
    name: 'snapshot-leaves-no-gap',
    description: 'a snapshot clears the results, but they still count as complete',
    file: 'server/sessions/recent-results',
    from: 'skipTo(lastZxid: Zxid): void {',
    to: 'skipTo(lastZxid: Zxid): void { lastZxid = this.floorZxid;',
    ...REPLAY,
  },
  {
    name: 'eviction-leaves-no-gap',
    description: 'evicted results count as writes that were not applied',
    file: 'server/sessions/recent-results',
    from: 'this.floorZxid = oldest.lastZxid;',
    to: ';',
    ...RESULTS,
  },
  {
    name: 'large-reply-leaves-no-gap',
    description: 'a write whose reply is too large counts as not applied',
    file: 'server/sessions/recent-results',
    from: 'append(chunk, header, NOT_STORED);',
    to: ';',
    ...RESULTS,
  },
  {
    name: 'results-of-catch-up-not-kept',
    description: 'a server keeps no results while it has no leader',
    file: 'server/sessions/client-service',
    from: 'this.results.record(header, result);',
    to: 'if (!this.pause.isActive) this.results.record(header, result);',
    ...REPLAY,
  },
  {
    name: 'replies-of-other-sessions-returned',
    description: "a write gets the reply to another session's xid",
    file: 'server/sessions/recent-results',
    from: ' || !owner.equals(session)',
    to: '',
    ...RESULTS,
  },
  {
    name: 'rejected-write-reported',
    description: 'a write that came too late gets SessionMoved instead of a retry',
    file: 'server/sessions/recent-results',
    from: ' || isSessionMoved(result)',
    to: '',
    ...RESULTS,
  },
  {
    name: 'gap-answered-with-no-replies',
    description: 'a server with a gap reports that no write was applied',
    file: 'server/sessions/client-session',
    from: 'find(this.sessionId, sinceZxid)',
    to: 'find(this.sessionId, sinceZxid) ?? []',
    ...REPLAY,
  },
  {
    name: 'ordinary-result-taken-for-answer',
    description: 'the client takes the result of the multi for an empty answer',
    file: 'common/jute/replay',
    from: 'if (body.int() !== REPLAY_TYPE)',
    to: 'if (body.int() !== REPLAY_TYPE) return new Map(); if (false)',
    ...QUESTION,
  },
  {
    name: 'no-answer-means-not-applied',
    description: 'the client resends a write without an answer to its question',
    file: 'client/session/interrupted-writes',
    from: 'replies !== undefined',
    to: 'true',
    ...QUESTION,
  },
  {
    name: 'unknown-write-resent',
    description: 'the library resends a write whose outcome is unknown',
    file: 'client/library/request-queue',
    from: 'call.isSent && !call.request.isRepeatable',
    to: 'false',
    ...QUESTION,
  },
  {
    name: 'write-outlasts-its-session',
    description: 'an interrupted write is not settled when its session expires',
    file: 'client/session/zookeeper-session',
    from: 'this.interrupted.settle(undefined);',
    to: '',
    ...QUESTION,
  },

  // 4. Asking changes nothing, so after a second failure the client asks again, with the same z.
  {
    name: 'answer-consumes-results',
    description: 'a server forgets the replies that it has returned',
    file: 'server/sessions/recent-results',
    from: 'return isComplete ?',
    to: 'this.chunks.length = 0; return isComplete ?',
    ...REPLAY,
  },
  {
    name: 'second-question-has-newer-zxid',
    description: 'after a second failure, the client asks from a later zxid',
    file: 'client/session/zookeeper-session',
    from: 'keepWrites(): void {',
    to: 'keepWrites(): void { for (const it of this.interrupted.calls) it.sinceZxid += 1;',
    ...QUESTION,
  },
  {
    name: 'second-failure-ends-asking',
    description: 'a write stays unknown if its question is interrupted too',
    file: 'client/session/zookeeper-session',
    from: 'const onFailure = (): void => undefined;',
    to: 'const onFailure = (): void => this.interrupted.settle(undefined);',
    ...QUESTION,
  },

  // The client settles the calls that have a reply, and resends the others in order.
  // See also write-found-and-asked-for-again, for a server that resends.
  {
    name: 'applied-write-resent',
    description: 'the client resends a write although it has got the reply',
    file: 'client/session/interrupted-writes',
    from: 'replies?.get(xid)',
    to: 'undefined',
    ...QUESTION,
  },
  {
    name: 'stored-error-lost',
    description: 'a write that has failed gets another error than its own',
    file: 'client/session/interrupted-writes',
    from: 'decodeReplyHeader(reply).err',
    to: 'decodeReplyHeader(reply).err && ErrorCode.connectionLoss',
    ...QUESTION,
  },
  {
    name: 'overtaken-write-resent',
    description: 'a write is resent after a later one was applied',
    file: 'client/session/interrupted-writes',
    from: 'index < lastApplied',
    to: 'false',
    ...QUESTION,
  },
  {
    name: 'new-write-precedes-answer',
    description: 'the library sends a new write while it awaits the answer',
    file: 'client/library/request-queue',
    from: '!this.currentSession().client.isReplaying',
    to: 'true',
    ...QUESTION,
  },
  {
    name: 'queue-resumes-before-results',
    description: 'new writes are sent before the interrupted ones are queued again',
    file: 'client/session/zookeeper-session',
    from: 'this.env.afterIteration(() => {',
    to: '((action) => action())(() => {',
    ...QUESTION,
  },
  {
    name: 'resent-writes-queue-last',
    description: 'resent writes follow those that were called later',
    file: 'client/library/request-queue',
    from: 'a.order - b.order',
    to: '0',
    ...QUESTION,
  },

  // The offer: a client opts in, and servers offer replays only while the leader and all its
  // learners support them. They notify their clients of a change.
  {
    name: 'replay-without-opt-in',
    description: 'a stock client gets the offer, and its notices',
    file: 'server/sessions/handshake',
    from: 'request?.wantsReplay === true && ',
    to: '',
    ...REPLAY,
  },
  {
    name: 'replay-offered-to-local-session',
    description: 'a session that cannot move gets the offer',
    file: 'server/sessions/handshake',
    from: ' && this.host.localSessions?.has(id) !== true',
    to: '',
    ...REPLAY,
  },
  {
    name: 'replay-always-offered',
    description: 'a handshake offers replays that the ensemble does not support',
    file: 'server/sessions/handshake',
    from: 'wantsReplay && this.host.canReplay',
    to: 'wantsReplay',
    ...REPLAY,
  },
  {
    name: 'question-always-answered',
    description: 'a server returns replies under a leader that has no fence',
    file: 'server/sessions/client-session',
    from: ' || !this.host.canReplay',
    to: '',
    ...REPLAY,
  },
  {
    name: 'replaying-learner-assumed',
    description: 'the leader assumes that every learner supports replays',
    file: 'core/zab/leader/learner-handler',
    from: 'info.replaysResults !== true',
    to: 'false',
    ...FEATURES,
  },
  {
    name: 'replaying-leader-assumed',
    description: 'a learner assumes that its leader supports replays',
    file: 'core/zab/learner/leader-monitor',
    from: 'trailer.replaysResults ?? false',
    to: 'true',
    ...FEATURES,
  },
  {
    name: 'learners-not-notified',
    description: 'only the leader knows that a learner lacks replays',
    file: 'core/zab/leader/leader',
    from: 'handler.assumesReplay === this.canReplay',
    to: 'true',
    ...FEATURES,
  },
  {
    name: 'learner-ignores-notice',
    description: 'a learner keeps the support that its leader first announced',
    file: 'core/zab/learner/learner',
    from: 'this.monitor.canReplay = message.isSupported;',
    to: '',
    ...FEATURES,
  },
  {
    name: 'support-not-passed-on',
    description: 'a server offers replays whatever its core has learned',
    file: 'server/runtime/peer-runtime',
    from: 'setReplay(this.zab.canReplay)',
    to: 'setReplay(true)',
    ...WHOLE_SERVER,
  },
  {
    name: 'clients-not-notified',
    description: 'connected clients keep an offer that is withdrawn',
    file: 'server/sessions/client-service',
    from: 'session.announceReplay(canReplay);',
    to: ';',
    ...REPLAY,
  },
  {
    name: 'stock-client-notified',
    description: 'a stock client gets a ping reply that it did not ask for',
    file: 'server/sessions/client-session',
    from: 'announceReplay(canReplay: boolean): void {',
    to: 'announceReplay(canReplay: boolean): void { this.wantsReplay = true;',
    ...REPLAY,
  },
  {
    name: 'client-ignores-notice',
    description: 'a client keeps the offer of its handshake',
    file: 'client/session/zookeeper-session',
    from: 'this.canReplay = body.boolean();',
    to: ';',
    ...QUESTION,
  },
  {
    name: 'client-assumes-offer',
    description: 'a client asks a server that has not offered replays',
    file: 'client/session/zookeeper-session',
    from: 'response.canReplay ?? false',
    to: 'true',
    ...QUESTION,
  },
  {
    name: 'unfenced-write-resent',
    description: 'a client asks about a write that went to a server without a fence',
    file: 'client/session/zookeeper-session',
    from: 'this.canReplay && this.closing === undefined',
    to: 'this.closing === undefined',
    ...QUESTION,
  },
];
