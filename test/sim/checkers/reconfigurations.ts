/**
 * Rules for dynamic reconfiguration:
 * - A leader proposes one only when the previous one is committed.
 * - When the first board activates one, a quorum of the old and of the new voters has it on disk.
 * - A board knows of each reconfiguration in its history, and has none pending that is not in it.
 * - Everything that was activated or reported as done is committed, and came from the version that
 *   its request named.
 * - No configuration and no `reconfig` is accepted from a server that the receiver does not list.
 * - In the end all boards have the last list, in the config znode too, and act by it.
 */
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { CONFIG_PATH } from '../../../node/core/tree/special-znodes.ts';
import type { Input } from '../../../node/core/zab/inputs.ts';
import {
  type Configuration,
  findServer,
  haveSameMembers,
  toConfiguration,
} from '../../../node/core/zab/membership/configuration.ts';
import { configurationIn } from '../../../node/core/zab/membership/reconfig-txn.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import type { QuorumVerifier } from '../../../node/core/zab/quorum-verifier.ts';
import { formatZxid, type Zxid } from '../../../node/core/zxid.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { ClientHistory } from '../../../node/tools/lab/clients/history.ts';
import type { SimBoard } from '../world/sim-board.ts';
import { isOnAnyDrive } from './acked-durable.ts';
import type { Agreement } from './agreement.ts';
import type { Checker, CheckerContext } from './checker.ts';
import type { CoverageEvent } from './coverage.ts';

const RULE = 'reconfiguration';

const EXPECTED_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.reconfigInProgress,
  ErrorCode.newConfigNoQuorum,
  ErrorCode.badVersion,
  // The request came through a server that is not listed.
  ErrorCode.noAuth,
]);

export class Reconfigurations implements Checker {
  onEvent: (name: CoverageEvent) => void = () => undefined;
  private readonly scene: CheckerContext;
  private readonly agreement: Agreement;
  private readonly requests: ClientHistory;
  private readonly initial: Configuration;
  /** Oldest first. */
  private readonly activated: Configuration[] = [];
  /** For the zxid of each leader's snapshot, the last reconfiguration in it. */
  private readonly snapshots = new Map<Zxid, Zxid>();
  /** Each board's state after its previous step. */
  private readonly states = new Map<number, { committed: Zxid; pending: Zxid }>();

  constructor(scene: CheckerContext, agreement: Agreement, requests: ClientHistory) {
    this.scene = scene;
    this.agreement = agreement;
    this.requests = requests;
    this.initial = toConfiguration(scene.ensemble.board(1).config);
  }

  /** The rule by which the transaction `zxid` was committed; undefined while files decide it. */
  verifierFor(zxid: Zxid): QuorumVerifier | undefined {
    return this.activated.length === 0 ? undefined : this.before(zxid).verifier;
  }

  onStart(board: SimBoard): void {
    this.states.delete(board.sid);
    this.checkBoard(board, null);
    const zab = board.peer?.peer;
    const inForce = this.activated.at(-1);
    if (zab?.configurations == null || inForce === undefined) return;
    if (board.isCardEmpty && zab.history.last === 0 && !haveSameMembers(board.config, inForce))
      this.onEvent('empty card with an outdated file');
    const believesItVotes =
      zab.mayVote && zab.configurations.latest.verifier.isParticipant(board.sid);
    if (believesItVotes && findServer(inForce, board.sid) === undefined)
      this.onEvent('server returns that missed its removal');
  }

  onTreeReplaced(board: SimBoard): void {
    const tree = board.peer?.replica.tree;
    if (tree === undefined) return;
    this.snapshots.set(tree.lastZxid, tree.get(CONFIG_PATH)?.mzxid ?? 0);
    this.checkBoard(board, null);
  }

  onZabStep(board: SimBoard, input: Input, outputs: readonly Output[]): void {
    for (const entry of input.type === 'propose' ? (input.batch ?? [input]) : []) {
      if (configurationIn(entry) !== null) this.checkProposal(board, entry.zxid);
    }
    if (!outputs.some(({ type }) => type === 'membership' || type === 'role'))
      return this.checkTrust(board, input, outputs);
    this.countEvents(board, input, outputs);
    this.checkBoard(board, input);
  }

  finish(): void {
    const committed = this.agreement.committed.flatMap((entry) => configurationIn(entry) ?? []);
    const texts = committed.map(({ text }) => text);
    for (const { text, configVersion } of this.activated) {
      if (!texts.includes(text))
        this.fail(`${formatZxid(configVersion)} was activated, but is not committed`);
    }
    this.checkReplies(committed);
    const last = committed.at(-1);
    if (last === undefined) return;
    for (const board of this.scene.ensemble.boards) this.checkFinalState(board, last);
  }

  private before(zxid: Zxid): Configuration {
    return this.activated.findLast(({ configVersion }) => configVersion < zxid) ?? this.initial;
  }

  private checkProposal({ sid, peer }: SimBoard, zxid: Zxid): void {
    const history = peer?.peer.history;
    const earlier = history
      ?.entriesAfter(history.committed)
      .find((entry) => entry.zxid < zxid && configurationIn(entry) !== null);
    if (earlier === undefined) return;
    this.fail(
      `board ${sid} proposes ${formatZxid(zxid)} while ${formatZxid(earlier.zxid)} is pending`,
    );
  }

  private checkTrust({ sid, peer }: SimBoard, input: Input, outputs: readonly Output[]): void {
    const senders = outputs.flatMap((output) => {
      if (output.type !== 'fromLearner' || output.message.type !== 'request') return [];
      return output.message.opCode === OpCode.reconfig && output.message.isUntrusted !== true
        ? output.sid
        : [];
    });
    if (input.type === 'notification' && input.isTrusted === true) senders.push(input.from);
    for (const sender of senders) {
      const known = peer?.peer.configurations?.knownServers(false) ?? [];
      if (!known.some((server) => server.sid === sender))
        this.fail(`board ${sid} trusts the unlisted board ${sender}`);
    }
  }

  private checkBoard(board: SimBoard, input: Input | null): void {
    const zab = board.peer?.peer;
    if (zab?.configurations == null) return;
    const { history, configurations } = zab;
    const { committed, pending, latest } = configurations;
    if (
      configurations.isReconfigured &&
      !this.activated.some(({ text }) => text === committed.text)
    )
      this.checkActivation(board, committed);
    const inTree = Math.max(
      this.snapshots.get(history.committed) ?? 0,
      this.before(history.confirmed + 1).configVersion,
    );
    const logged = history
      .entriesAfter(history.committed)
      .findLast((entry) => configurationIn(entry) !== null);
    const held = Math.max(inTree, logged?.zxid ?? 0);
    if (latest.configVersion < held)
      this.fail(`board ${board.sid} holds ${formatZxid(held)} without knowing it`);
    const version = pending?.configVersion ?? 0;
    if (version > history.committed && version !== logged?.zxid)
      this.fail(
        `board ${board.sid} has ${formatZxid(version)} pending, which is not in its history`,
      );
    if (
      input?.type === 'notification' &&
      committed.configVersion > Math.max(held, this.states.get(board.sid)?.committed ?? 0)
    )
      this.onEvent('configuration adopted from a vote');
    this.states.set(board.sid, { committed: committed.configVersion, pending: version });
  }

  private checkActivation({ sid }: SimBoard, configuration: Configuration): void {
    const { configVersion: zxid } = configuration;
    const name = `board ${sid} activates ${formatZxid(zxid)}`;
    if (zxid < (this.activated.at(-1)?.configVersion ?? 0)) this.fail(`${name} after a later one`);
    const holders = new Set(
      this.scene.ensemble.boards
        .filter((board) => isOnAnyDrive(board, zxid))
        .map((board) => board.sid),
    );
    for (const [age, { verifier }] of Object.entries({
      old: this.before(zxid),
      new: configuration,
    })) {
      if (!verifier.containsQuorum(holders))
        this.fail(
          `${name}, but boards ${[...holders].join(', ')} are not a quorum of the ${age} voters`,
        );
    }
    this.onEvent('reconfiguration');
    const { participants } = this.before(zxid).verifier;
    if (![...participants].some((voter) => configuration.verifier.isParticipant(voter)))
      this.onEvent('all voters replaced');
    this.activated.push(configuration);
  }

  private countEvents({ sid, peer }: SimBoard, input: Input, outputs: readonly Output[]): void {
    const configurations = peer?.peer.configurations;
    const previous = this.states.get(sid);
    if (configurations == null || previous === undefined) return;
    const { committed, latest } = configurations;
    const isActivated = committed.configVersion > previous.committed;
    if (latest.configVersion < previous.pending) this.onEvent('reconfiguration truncated');
    for (const output of outputs) {
      if (output.type === 'role' && output.role === 'leading' && isActivated)
        this.onEvent('reconfiguration committed by the next leader');
      if (
        output.type === 'role' &&
        output.role === 'following' &&
        configurations.isReconfigured &&
        findServer(committed, sid) === undefined
      )
        this.onEvent('removed server follows');
      if (
        output.type === 'adoptSnapshot' &&
        (peer?.replica.tree.lastZxid ?? 0) < latest.configVersion
      )
        this.onEvent('SNAP across a reconfiguration');
      if (
        output.type === 'send' &&
        output.message.type === 'succeed' &&
        !committed.verifier.isParticipant(sid)
      )
        this.onEvent('transfer by a removed leader');
    }
    if (
      input.type === 'message' &&
      input.message.type === 'activate' &&
      input.message.designatedLeader === sid
    )
      this.onEvent('designated leader');
  }

  private checkReplies(committed: readonly Configuration[]): void {
    const [problem] = this.requests.problems;
    if (problem !== undefined) this.fail(problem);
    for (const { request, outcome } of this.requests.operations) {
      if (outcome.type === 'error' && !EXPECTED_ERRORS.has(outcome.err))
        this.fail(`a reconfig failed with ${outcome.err}`);
      if (outcome.type !== 'ok' || request.type !== OpCode.reconfig) continue;
      const index = committed.findIndex(({ configVersion }) => configVersion === outcome.zxid);
      const name = `the reconfig at ${formatZxid(outcome.zxid)}`;
      if (committed[index]?.text !== Buffer.from(outcome.result.data ?? []).toString())
        this.fail(`${name} returned a configuration that is not committed`);
      if (![-1, committed[index - 1]?.configVersion ?? 0].includes(request.configVersion))
        this.fail(`${name} changed another version than it named`);
    }
  }

  private checkFinalState({ sid, peer }: SimBoard, last: Configuration): void {
    const configurations = peer?.peer.configurations;
    if (peer === null || configurations == null) return;
    const znode = Buffer.from(peer.replica.tree.get(CONFIG_PATH)?.data ?? []).toString();
    if (configurations.committed.text !== last.text || znode !== last.text)
      this.fail(`board ${sid} ends without the configuration ${formatZxid(last.configVersion)}`);
    const own = findServer(last, sid);
    const isObserving = peer.role === 'observing';
    if (isObserving !== (own?.role === 'observer')) this.fail(`board ${sid} ends as ${peer.role}`);
    if (own !== undefined && peer.clientPort.port !== own.clientPort)
      this.fail(`board ${sid} ends with the client port ${peer.clientPort.port}`);
  }

  private fail(text: string): never {
    throw new Violation(RULE, text);
  }
}
