/**
 * `picket restore --manage-services` for a member of an ensemble. restore-plan.ts explains why it
 * is safe. A board changes its data only after its wait, so until then a reboot undoes the command.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { loadConfigFile } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { skipEpochs } from '../../../core/zab/leader/epoch-choice.ts';
import { findServer } from '../../../core/zab/membership/configuration.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { BackupSummary } from '../../../storage/apache/backup-file.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { readFormerData } from '../../../storage/offline/former-data.ts';
import { unlessUnreadable } from '../../../storage/offline/picket-data.ts';
import { predictStart } from '../../../storage/offline/start-prediction.ts';
import { requireEpochsLeft } from '../../../storage/offline/write-picket-data.ts';
import { peekEnsembleId, readOrigin } from '../../../storage/replica/ensemble-file.ts';
import { formatObstacle } from '../../../storage/replica/start-decision.ts';
import { writeEdit } from '../../management/board/config-editor.ts';
import {
  describeHold,
  lockHoldMs,
  SURVEY_INTERVAL_MS,
  startOwnServer,
  stopOwnServer,
  whileLocked,
} from '../../management/board/managed-server.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { print } from '../../management/command/report.ts';
import { boardAccessOf } from '../../management/connection/board-access.ts';
import { resolveCommandTarget, type Target } from '../../management/connection/target.ts';
import {
  applyToData,
  areMembersInJournal,
  ensembleOf,
  readPlan,
  removePlan,
  storePlan,
} from '../recover/apply-plan.ts';
import { planEdits, validateEdits } from '../recover/config-edit.ts';
import { asOwnerOf } from '../recover/data-owner.ts';
import { membersOf, planJoin, type RecoveryPlan } from '../recover/decision.ts';
import {
  damagedSurvivor,
  type KnownMembers,
  locateKnownMembers,
  queryServers,
  type Responses,
  readLocalSurvivor,
  type Survivor,
} from '../recover/survey.ts';
import { REPEAT_SOURCE, RestoreAdvice } from './restore-advice.ts';
import {
  hasCheckDigits,
  type RestoreNote,
  readNote,
  removeNote,
  writeNote,
} from './restore-note.ts';
import {
  chooseFounders,
  findOldQuorum,
  findRivals,
  planSource,
  rankOf,
  startsAt,
  withBackupMembers,
} from './restore-plan.ts';
import { isInterrupted, replaceData } from './restore-target.ts';
import { checkRestoredMode } from './restored-access.ts';
import { endSessions, fingerprintOf, longestSessionMs, membersIn } from './restored-state.ts';

export interface ManagedOptions {
  readonly server?: string;
  readonly minEpoch?: number;
  /** In milliseconds. */
  readonly wait: number;
}

const UNCHANGED =
  'The server is stopped, and its data is unchanged. Repeat this command, or start the server to ' +
  'give up';
const ANEW = 'To restore the backup anew, repeat this command afterward.';
/** Shorter waits are normal, and need no advice. */
const ADVICE_DELAY_MS = 10_000;

export class ManagedRestore {
  private readonly config: PeerConfig;
  private readonly options: ManagedOptions;
  private readonly target: Target;
  private readonly printedAtMs = new Map<string, number>();
  private known: KnownMembers;
  private holdMs: number;

  /** Changes nothing. */
  static async create(config: PeerConfig, options: ManagedOptions): Promise<ManagedRestore> {
    const context = { opensSession: false, board: boardAccessOf(config) };
    const server = options.server === undefined ? {} : { server: options.server };
    const target = await resolveCommandTarget('restore', server, context);
    return new ManagedRestore(config, options, target, await locateKnownMembers(config));
  }

  constructor(config: PeerConfig, options: ManagedOptions, target: Target, known: KnownMembers) {
    this.config = config;
    this.options = options;
    this.target = target;
    this.known = known;
    this.holdMs = lockHoldMs(config);
  }

  /** Throws unless this board's members can be those of the restored ensemble. */
  checkSource(): void {
    const { config, known } = this;
    const refuse = (problem: string, remedy: string): never => {
      throw new CommandError(problem, ExitCode.invalidInvocation, `Nothing was changed. ${remedy}`);
    };
    const start = predictStart(config);
    if ('reason' in start && start.key !== 'db.autocreate')
      refuse(formatObstacle(start), 'Or restore the backup on a current member');
    if (known.inForce.groups.size > 0)
      refuse('--manage-services does not support groups', 'Restore without it');
    const role = findServer(known.inForce, config.sid)?.role;
    if (role === undefined || (role === 'observer' && config.voters.max === 0))
      refuse('this server is not a voter', 'Restore the backup on a voter');
  }

  /** `load` runs after the stop, because the board may lack the memory for two trees. */
  async fromBackup(backup: BackupSummary, load: () => Promise<DataTree>): Promise<void> {
    const { dataDir } = this.config;
    const note = readNote(dataDir, fingerprintOf(backup));
    const origin = readOrigin(new OsDisk(), dataDir);
    const hasBackup = origin?.id === this.ownId && origin.zxid === backup.zxid;
    // The ensemble that is to be replaced may have begun with the same backup.
    if (
      hasBackup &&
      note?.previousIds.includes(origin.id) === false &&
      (await this.canFinish(origin.founders))
    )
      print(`This board has the backup already. ${ANEW}`);
    else await this.becomeSource(backup, note, load);
    for (;;) {
      const rival = await this.startAndServe(backup);
      if (rival === null) return;
      await this.stop();
      if (this.readOwn().recovery?.isPending) await this.becomeFollower(rival);
    }
  }

  /** Asks the other members. */
  survey(): Promise<Responses> {
    const { servers, onlyInFile } = this.known;
    const others = servers.filter(({ sid }) => sid !== this.config.sid);
    return queryServers(this.target, others, onlyInFile);
  }

  /** Takes the data of the restore that has printed `id`. */
  async join(id: string): Promise<void> {
    if (readFormerData(this.config).previousIds.includes(id))
      throw new CommandError(`ensemble ${id} has since been replaced. Nothing was changed`);
    if (this.ownId !== id) {
      await this.refuseUnlessBegun(id);
      await this.stop();
      await this.becomeFollower(id);
    }
    await this.startAndServe();
  }

  /** The board with the backup has stopped its server before it prints the id. */
  private async refuseUnlessBegun(id: string): Promise<void> {
    const { servers, onlyInFile } = this.known;
    const responses = await queryServers(this.target, servers, onlyInFile);
    const { survivors, outsiders, refusingSids } = responses;
    if ([...survivors, ...outsiders].some((it) => it.ensembleId === id)) return;
    const [rival] = findRivals(responses, this.ownIds);
    const isServing = survivors.some((it) => it.sid === this.config.sid && it.hasLeader);
    const mayHaveBegun = !(isServing || rival?.hasLeader) || refusingSids.length > 0;
    if (mayHaveBegun && hasCheckDigits(id)) return;
    const ifNone = mayHaveBegun ? 'The id is mistyped: paste the printed command' : REPEAT_SOURCE;
    const remedy = rival ? this.advice.describeRival(rival) : ifNone;
    throw new CommandError(
      `no board has begun a restore with the id ${id}`,
      ExitCode.conflict,
      `Nothing was changed. ${remedy}`,
    );
  }

  /** While a plan is stored, the data is still that of the old ensemble. */
  private get ownId(): string | null {
    const plan = readPlan(this.config.dataDir);
    if (plan !== null) return plan.origin.previousIds[0] ?? null;
    return unlessUnreadable(() => peekEnsembleId(new OsDisk(), this.config));
  }

  private get advice(): RestoreAdvice {
    return new RestoreAdvice(this.config, this.known);
  }

  /** The latest first. */
  private get ownIds(): string[] {
    return [this.ownId ?? [], readFormerData(this.config).previousIds].flat();
  }

  private readOwn(): Survivor {
    const { config, known } = this;
    const own = unlessUnreadable(() => readLocalSurvivor(config, known));
    return own ?? damagedSurvivor(config, known);
  }

  /** False if the restore waits for a founder whose board is gone. */
  private async canFinish(founders: readonly number[]): Promise<boolean> {
    const { survivors, refusingSids } = await this.survey();
    const present = [this.config.sid, ...refusingSids, ...survivors.map(({ sid }) => sid)];
    const hasServed = survivors.some((it) => it.ensembleId === this.ownId && it.hasLeader);
    return hasServed || founders.every((sid) => present.includes(sid));
  }

  private async stop(): Promise<void> {
    await stopOwnServer(this.config);
    this.known = await locateKnownMembers(this.config);
  }

  private async becomeSource(
    backup: BackupSummary,
    earlier: RestoreNote | null,
    load: () => Promise<DataTree>,
  ): Promise<void> {
    const { config, ownId } = this;
    const former = readFormerData(config);
    // Two histories must never have one id.
    const isUnused = !former.ensembleIds.includes(earlier?.id ?? '') || isInterrupted(config);
    const id = isUnused ? earlier?.id : undefined;
    const ids = [...this.ownIds, ...(earlier?.previousIds ?? [])].filter((it) => it !== id);
    const isNewCard = ids.length === 0;
    if (isNewCard && backup.ensembleId !== null) ids.push(backup.ensembleId);
    const begun = this.findSameBackup(await this.survey(), ids, backup);
    if (begun?.recovery?.isPending === false) {
      const problem = `server ${begun.sid} was restored from this backup, and has served since`;
      // Only data from before that restore shows that this board has missed it.
      if (isNewCard) throw this.refuseServing(problem, begun);
      print(`This board joins the others, because ${problem}. ${ANEW}`);
    }
    const note = writeNote(config.dataDir, fingerprintOf(backup), ids, id);
    await this.stop();
    if (begun?.ensembleId) return await this.becomeFollower(begun.ensembleId);
    const tree = await load();
    const known = withBackupMembers(
      config,
      this.known,
      membersIn(tree),
      ownId === backup.ensembleId,
    );
    this.known = known;
    this.holdMs = lockHoldMs(config, longestSessionMs(config, tree));
    const names = known.servers
      .filter(({ sid }) => sid !== config.sid)
      .map(({ host, sid }) => `${host} (server ${sid})`);
    if (names.length > 0)
      print(
        '',
        `The server is stopped. Now run this on ${names.join(', ')}:`,
        `  ${this.advice.joinCommand(note.id, config.sid)}`,
        '',
      );
    const advise = (responses: Responses) =>
      this.advice.forSource(note.id, responses, ownId !== null);
    let lastEpoch = readFormerData(config).epoch;
    const outcome = await this.awaitQuiet<string | number[]>(advise, (responses, isOver) => {
      const rival = this.findSameBackup(responses, note.previousIds, backup);
      if (rival?.ensembleId) return { result: rival.ensembleId };
      lastEpoch = Math.max(lastEpoch, ...responses.survivors.map(({ epoch }) => epoch));
      const obstacle = findOldQuorum(config.sid, known, responses, note.previousIds, note.id);
      const founders = chooseFounders(config.sid, known, responses);
      if (obstacle !== null || founders === null)
        return { obstacle: obstacle ?? 'too few voters are on and have stopped their server' };
      return isOver ? { result: founders } : {};
    });
    if (typeof outcome === 'string') return await this.becomeFollower(outcome);
    const { minEpoch } = this.options;
    const plan = planSource(config, known, backup, note, outcome, { lastEpoch, minEpoch });
    requireEpochsLeft(plan.epoch, "the members' former data");
    this.updateFile(plan);
    endSessions(tree);
    const state = {
      acceptedEpoch: plan.epoch,
      // The other boards read the epoch of the restore from this one.
      currentEpoch: plan.epoch,
      ensemble: ensembleOf(plan),
      origin: plan.origin,
      ...(areMembersInJournal(config, plan) && { members: plan.members }),
    };
    await replaceData(config, tree, state, print);
    print(
      `restored  ${config.dataDir}, for server ${config.sid}; read back and compared`,
      `epoch     ${plan.epoch + 1} or higher for new writes`,
    );
    if (lastEpoch < backup.epoch && minEpoch === undefined)
      print(
        'This board had no data from after the backup: ' +
          `see ${helpCommand('operate/backup#fencing-tokens')}.`,
      );
  }

  private async becomeFollower(id: string): Promise<void> {
    const { config, known, ownIds } = this;
    const own = this.readOwn();
    const formerEpoch = readFormerData(config).epoch;
    const advise = (responses: Responses) => this.advice.forFollower(id, responses, ownIds);
    const plan = await this.awaitQuiet<RecoveryPlan>(advise, (responses, isOver) => {
      const { survivors, outsiders } = responses;
      const restored = [...survivors, ...outsiders].filter((it) => it.ensembleId === id);
      const hasServed = restored.some((it) => !it.recovery?.isPending);
      const obstacle = hasServed ? null : findOldQuorum(config.sid, known, responses, ownIds, id);
      if (obstacle !== null) return { obstacle };
      const view = restored.find((it) => it.recovery)?.recovery;
      const source = restored.find(({ sid }) => sid === view?.founders[0]);
      // A board whose own restore is pending has waited already.
      if (!(hasServed || isOver || own.recovery?.isPending)) return {};
      if (view === undefined || (source === undefined && !hasServed))
        return { pending: 'the board with the backup has not started its server' };
      const witness = hasServed ? restored.find((it) => it.hasLeader) : source;
      if (witness !== undefined) checkRestoredMode(config, witness, hasServed);
      const decision = planJoin(own, known, view, restored);
      if (decision.kind !== 'recover')
        throw new CommandError(`Nothing was changed: ${decision.reason}`, ExitCode.notRecovered);
      const latest = Math.max(...restored.map(({ epoch }) => epoch));
      // The first leader exceeds the founders' promises. A later one would be refused for it.
      const isFounder = !hasServed && view.founders.includes(config.sid);
      const epoch = isFounder
        ? Math.max(latest, skipEpochs(formerEpoch))
        : (source?.epoch ?? latest) - Number(hasServed);
      return { result: { ...decision.plan, epoch: Math.max(1, epoch), isRestore: true } };
    });
    this.updateFile(plan);
    const movedTo = await asOwnerOf(config.dataDir, () =>
      whileLocked(config, async () => {
        storePlan(config.dataDir, plan);
        const targets = await applyToData(config, plan);
        removePlan(config.dataDir);
        return targets;
      }),
    );
    for (const directory of movedTo) print(`set aside ${directory}`);
  }

  /**
   * Surveys the other servers until `inspect` has a result. `isOver` says that it has found no
   * obstacle for as long as a client may hold a lock. `pending` does not restart that time.
   */
  private awaitQuiet<T>(
    advise: (responses: Responses) => string[],
    inspect: (
      responses: Responses,
      isOver: boolean,
    ) => { result?: T; obstacle?: string; pending?: string },
  ): Promise<T> {
    const deadlineMs = performance.now() + this.options.wait + this.holdMs;
    return whileLocked(this.config, async () => {
      let quietMs = Number.POSITIVE_INFINITY;
      for (; ; await delay(SURVEY_INTERVAL_MS)) {
        const isOver = performance.now() >= quietMs + this.holdMs;
        const responses = await this.survey();
        const { result, obstacle, pending } = inspect(responses, isOver);
        if (result !== undefined) return result;
        const nowMs = performance.now();
        quietMs = obstacle === undefined ? Math.min(quietMs, nowMs) : Number.POSITIVE_INFINITY;
        const reason = obstacle ?? pending;
        if (reason !== undefined) this.reportWait(reason, advise(responses), deadlineMs, UNCHANGED);
        else if (quietMs === nowMs) print(describeHold(this.holdMs));
      }
    });
  }

  /** Resolves to null once the server serves, or to the id of a restore that takes precedence. */
  private async startAndServe(backup?: BackupSummary): Promise<string | null> {
    const { config } = loadConfigFile(this.config.file);
    const { sid, dataDir } = config;
    this.known = await locateKnownMembers(config);
    await startOwnServer(config);
    const deadlineMs = performance.now() + this.options.wait + this.holdMs;
    for (; ; await delay(SURVEY_INTERVAL_MS)) {
      const { servers, onlyInFile } = this.known;
      const responses = await queryServers(this.target, servers, onlyInFile);
      const own = responses.survivors.find((it) => it.sid === sid);
      const restored = responses.survivors.filter((it) => it.ensembleId === this.ownId);
      const absent = servers
        .map((it) => it.sid)
        .filter((it) => !restored.some((r) => r.sid === it));
      const isObserver = servers.some((it) => it.sid === sid && it.role === 'observer');
      if (own?.hasLeader && (own.hasVote || isObserver) && !own.recovery?.isPending) {
        removeNote(dataDir);
        print(`Serving the restored data as server ${sid}.`);
        if (absent.length > 0)
          print(
            `If you have not done so yet, run this on the board of ${formatServers(absent)}:`,
            `  ${this.advice.joinCommand(own.ensembleId, sid)}`,
          );
        return null;
      }
      if (backup !== undefined && own?.recovery?.isPending) {
        const rival = this.findSameBackup(responses, this.ownIds, backup);
        if (rival !== undefined && rankOf(rival) < rankOf(own)) return rival.ensembleId;
      }
      const founders = absent.filter((it) => own?.recovery?.founders.includes(it));
      const reason =
        founders.length > 0
          ? `the restore is not finished on ${formatServers(founders)}`
          : 'this server is not serving yet';
      const advice = this.advice.forRestored(own, founders.length > 0 ? founders : absent);
      this.reportWait(reason, advice, deadlineMs, 'This board is restored');
    }
  }

  /** Throws after the deadline. `state` describes how that leaves the board. */
  private reportWait(reason: string, advice: string[], deadlineMs: number, state: string): void {
    const nowMs = performance.now();
    if (nowMs > deadlineMs) {
      const lines = [`${reason}. ${state}.`, ...advice];
      throw CommandError.multiline(lines.join('\n'), ExitCode.unreachable);
    }
    const line = `Waiting, because ${reason}.`;
    this.printOnce(line);
    if (nowMs - (this.printedAtMs.get(line) ?? nowMs) < ADVICE_DELAY_MS) return;
    for (const it of advice) this.printOnce(it);
  }

  /** Also reports a restore of another backup, which only the operator can choose or discard. */
  private findSameBackup(
    responses: Responses,
    ownIds: readonly string[],
    { zxid }: BackupSummary,
  ): Survivor | undefined {
    const rivals = findRivals(responses, ownIds);
    const other = rivals.find((it) => !startsAt(it, zxid));
    if (other !== undefined) {
      const problem = `server ${other.sid} has been given other data than this backup`;
      if (other.hasLeader) throw this.refuseServing(problem, other);
      const remedy = this.advice.describeRival(other);
      this.printOnce(`Warning: ${problem}. Press Ctrl-C on one of the two boards. ${remedy}`);
    }
    return rivals.find((it) => startsAt(it, zxid));
  }

  private refuseServing(problem: string, rival: Survivor): CommandError {
    const lines = [`${problem}.`, this.advice.describeRival(rival), ANEW];
    return CommandError.multiline(lines.join('\n'), ExitCode.conflict);
  }

  /** Before the data goes, so that a repeated command still finds the members. */
  private updateFile({ members }: RecoveryPlan): void {
    const { config } = loadConfigFile(this.config.file);
    const edits = planEdits(config, membersOf(members), 'restore');
    validateEdits(config, edits);
    for (const edit of edits) writeEdit(edit);
  }

  private printOnce(line: string): void {
    if (this.printedAtMs.has(line)) return;
    print(line);
    this.printedAtMs.set(line, performance.now());
  }
}
