/**
 * A simulated administrator who sends `reconfig` requests through an ordinary client, and can make
 * a fault strike at any step of the reconfiguration that follows. Files are left as they are,
 * unless a plan rewrites one, so most boards run with an outdated zoo.cfg.
 */
import { Prng } from '../../node/core/prng.ts';
import { ErrorCode } from '../../node/core/request/error-code.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import type { ReconfigRequest } from '../../node/core/request/requests.ts';
import type { SessionId } from '../../node/core/session-id.ts';
import type { Input } from '../../node/core/zab/inputs.ts';
import { membersIn } from '../../node/core/zab/journal-record.ts';
import {
  findServer,
  formatMembership,
  type Membership,
  sidsWithRole,
} from '../../node/core/zab/membership/configuration.ts';
import { formatServerLine, type ServerSpec } from '../../node/core/zab/membership/server-line.ts';
import type { Output } from '../../node/core/zab/outputs.ts';
import { ClientHistory } from '../../node/tools/lab/clients/history.ts';
import type { Checker } from './checkers/checker.ts';
import type { CoverageEvent } from './checkers/coverage.ts';
import { ADMIN_CREDENTIALS, addressOf, type SimEnsemble, serverOf } from './ensemble.ts';
import type { Plan } from './plan.ts';
import type { ReconfigFault, ReconfigSetup, Strike } from './reconfig-faults.ts';
import type { SimBoard } from './world/sim-board.ts';
import { SimClient } from './world/sim-client.ts';

type Change = Extract<ReconfigFault, { kind: 'reconfig' }>;

interface Order {
  readonly change: Change;
  readonly strike: (board: SimBoard) => void;
}

export class Reconfigurer implements Checker {
  onEvent: (name: CoverageEvent) => void = () => undefined;
  readonly history = new ClientHistory();
  private readonly ensemble: SimEnsemble;
  private readonly setup: ReconfigSetup;
  private readonly client: SimClient;
  /** The only board whose election and client port move. A board that misses two moves is lost. */
  private readonly movingSid: number;
  /** The newest configuration that any board has activated. */
  private inForce: Membership;
  private waiting: Order | null = null;
  private sent: Order | null = null;
  private armed: { kind: Strike['kind']; strike: Order['strike']; stepsLeft: number } | null = null;
  /** For each board, the token of its last append that changed the membership. */
  private readonly tokens = new Map<number, number>();

  constructor(ensemble: SimEnsemble, plan: Plan, setup: ReconfigSetup) {
    this.ensemble = ensemble;
    this.setup = setup;
    this.inForce = ensemble.board(1).config;
    this.movingSid = 1 + (plan.seed % ensemble.boards.length);
    this.client = new SimClient({
      name: 'admin',
      address: '10.0.2.1',
      time: ensemble.time,
      network: ensemble.network,
      prng: ensemble.clientPrng(-1),
      servers: ensemble.boards.map(({ sid }) => addressOf(sid)),
      timeoutMs: 8 * plan.tickTimeMs,
      history: this.history,
      credentials: ADMIN_CREDENTIALS,
      onIdle: () => this.sendWaiting(),
      onRequest: () => (outcome) => {
        // Its server is not listed. Try again through another one.
        if (outcome.type !== 'error' || outcome.err !== ErrorCode.noAuth) return;
        this.waiting ??= this.sent;
        this.client.forceReconnect();
      },
    });
    ensemble.time.at(0, () => this.client.start());
  }

  owns(session: SessionId): boolean {
    return this.history.sessions.some(({ id }) => `${id}` === `${session}`);
  }

  onStart({ peer }: SimBoard): void {
    if (peer === null || !this.setup.lacksTransfer) return;
    const step = peer.peer.step.bind(peer.peer);
    peer.peer.step = (nowMs, input) => {
      if (input.type !== 'message' || input.message.type !== 'learnerInfo')
        return step(nowMs, input);
      return step(nowMs, { ...input, message: { ...input.message, supportsTransfer: false } });
    };
  }

  /** A step is a change of a board's membership, or the flush of that change. */
  onZabStep(board: SimBoard, input: Input, outputs: readonly Output[]): void {
    const token = this.tokens.get(board.sid) ?? Number.POSITIVE_INFINITY;
    const isFlushed = input.type === 'durable' && input.token >= token;
    let step: 'writes' | 'has flushed' | null = isFlushed ? 'has flushed' : null;
    if (isFlushed) this.tokens.delete(board.sid);
    for (const output of outputs) {
      if (output.type !== 'append' || !output.records.some(membersIn)) continue;
      this.tokens.set(board.sid, output.token);
      step = 'writes';
    }
    if (step === null) return;
    const committed = board.peer?.peer.configurations?.committed ?? this.inForce;
    if (committed.configVersion > this.inForce.configVersion) this.inForce = committed;
    const { armed } = this;
    if (armed === null || armed.stepsLeft-- > 0) return;
    this.armed = null;
    const who = board === this.ensemble.leader ? 'leader' : 'learner';
    const isPending = board.peer?.peer.configurations?.pending != null;
    const event =
      `power cut: ${who} ${step} ${isPending ? 'a reconfiguration' : 'an activation'}` as const;
    this.ensemble.time.at(this.ensemble.time.nowMs, () => {
      armed.strike(board);
      if (armed.kind.startsWith('powerCut') && board.peer === null) this.onEvent(event);
    });
  }

  /** Sends the request once the client is connected. `strike` is called at the chosen step. */
  request(change: Change, strike: (board: SimBoard) => void): void {
    this.waiting = { change, strike };
    this.sendWaiting();
  }

  /** Calls `strike` at that step of the next reconfiguration, whoever requests it. */
  arm({ kind, step }: Strike, strike: Order['strike']): void {
    this.armed = { kind, strike, stepsLeft: step };
  }

  /** Like the playbook after a change. A file without the board's own line would be invalid. */
  rewriteFile(sid: number): boolean {
    const { inForce, ensemble } = this;
    if (inForce.configVersion === 0 || inForce.groups.size > 0) return false;
    if (findServer(inForce, sid) === undefined) return false;
    if (sidsWithRole(inForce.servers, 'participant').length < 2) return false;
    ensemble.log.note(sid, 'gets the list in force as its zoo.cfg');
    ensemble.writeServers(ensemble.board(sid), inForce.servers);
    return true;
  }

  end(): void {
    this.armed = null;
    this.client.stop();
  }

  private sendWaiting(): void {
    const { waiting } = this;
    if (waiting === null || !this.client.isConnected) return;
    this.waiting = null;
    this.sent = waiting;
    const { change } = waiting;
    const prng = new Prng(change.choice);
    // A change that would leave too few voters becomes an addition.
    if (!this.send(change.how, prng) && !this.send('add', prng)) return;
    if (change.isDoubled === true) this.send('shuffle', prng);
    if (change.strike !== undefined) this.arm(change.strike, waiting.strike);
  }

  private send(how: Change['how'], prng: Prng): boolean {
    const current = this.inForce;
    const servers = this.choose(how, prng);
    const voters = sidsWithRole(servers, 'participant');
    if (voters.length < this.setup.votersMin) return false;
    const next = { servers, ...weigh(how === 'weigh' ? voters : [], prng), configVersion: 0 };
    const isBulk = next.groups.size + current.groups.size > 0 || prng.oneIn(3);
    const joining = servers.filter((server) => server !== findServer(current, server.sid));
    const leaving = current.servers.filter(({ sid }) => findServer(next, sid) === undefined);
    const request: ReconfigRequest = {
      type: OpCode.reconfig,
      joiningServers: joining.map((it) => `server.${it.sid}=${formatServerLine(it)}`).join(),
      leavingServers: leaving.map(({ sid }) => sid).join(),
      newMembers: isBulk ? formatMembership(next) : null,
      // Without the version, an incremental change could leave too few voters.
      configVersion: isBulk && prng.oneIn(2) ? -1 : current.configVersion,
    };
    if (this.client.request(request) === null) return false;
    this.ensemble.log.note(0, `reconfig (${how}) to the voters ${voters.join(', ')}`);
    return true;
  }

  private choose(how: Change['how'], prng: Prng): ServerSpec[] {
    const { boards, leader } = this.ensemble;
    const { servers } = this.inForce;
    const sids = boards.map(({ sid }) => sid);
    const voters = sidsWithRole(servers, 'participant');
    const others = sids.filter((sid) => !voters.includes(sid));
    const without = (sid: number): ServerSpec[] => servers.filter((server) => server.sid !== sid);
    const listed = (sid: number, role: ServerSpec['role'] = 'participant'): ServerSpec => ({
      ...(findServer(this.inForce, sid) ?? serverOf(sid)),
      role,
    });
    switch (how) {
      case 'add': {
        const sid = prng.pick(others.length > 0 ? others : sids);
        return [...without(sid), listed(sid)];
      }
      case 'remove':
        return without(prng.pick(servers).sid);
      case 'remove leader':
        return without(leader?.sid ?? -1);
      case 'change role': {
        const sid = prng.oneIn(3) ? (leader?.sid ?? 1) : prng.pick(sids);
        const isObserver = findServer(this.inForce, sid)?.role === 'observer';
        return [...without(sid), listed(sid, isObserver ? 'participant' : 'observer')];
      }
      case 'replace all':
        return others.map((sid) => listed(sid));
      case 'shuffle':
        return sids
          .filter(() => !prng.oneIn(3))
          .map((sid) => listed(sid, prng.oneIn(6) ? 'observer' : 'participant'));
      case 'weigh':
        return [...servers];
      case 'move': {
        const server = findServer(this.inForce, this.movingSid);
        const moved = server === undefined || prng.oneIn(2) ? prng.pick(servers) : server;
        const quorumPort = 2880 + prng.below(10);
        const ports = { electionPort: 3880 + prng.below(10), clientPort: 2181 + prng.below(2) };
        return [...without(moved.sid), { ...moved, quorumPort, ...(moved === server && ports) }];
      }
    }
  }
}

/** One group with random weights. The first voter has one, so that a quorum is possible. */
function weigh(voters: readonly number[], prng: Prng): Pick<Membership, 'groups' | 'weights'> {
  const weights = new Map(voters.map((sid, index) => [sid, prng.below(3) + (index === 0 ? 1 : 0)]));
  return { groups: new Map(voters.length === 0 ? [] : [[1, voters]]), weights };
}
