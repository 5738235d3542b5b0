/** What `picket allow`, `picket user` and `picket access` share: their session and their output. */
import process from 'node:process';
import { isDeepStrictEqual } from 'node:util';
import { boardCommand } from '../../../common/config/remedies.ts';
import type { AccessDocument } from '../../../common/formats/access-document.ts';
import type { CommandWords } from '../../../common/formats/command-text.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import { invariant } from '../../../core/invariant.ts';
import { pluralize } from '../../../core/quantities.ts';
import type { ClientGroup } from '../../../server/admin/words/access-report.ts';
import { requiresLogin } from '../../../server/ensemble/health/access-mode.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { type AccessChange, AccessStore } from '../../management/access/access-store.ts';
import { AccessSurvey } from '../../management/access/access-survey.ts';
import { LocalBoard } from '../../management/board/local-board.ts';
import { askYesOrNo } from '../../management/command/ask.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { poll } from '../../management/command/poll.ts';
import { notify, print } from '../../management/command/report.ts';
import { runTool } from '../../management/command/tool-errors.ts';
import { toFailure } from '../../management/connection/failure.ts';
import { formatTable } from '../common/table-lines.ts';

export interface AccessOptions {
  readonly config: string;
  readonly json?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export interface Outcome {
  readonly lines: readonly string[];
  readonly json: { readonly changed: boolean } & Record<string, unknown>;
  /** What was done is printed first. */
  readonly failure?: CommandError | undefined;
}

export type AccessWork = (run: AccessRun) => Promise<Outcome>;

const RECORD_MS = 10_000;

/** `prepare` checks the input before a session is opened. */
export function runAccessCommand(
  name: string,
  options: AccessOptions,
  prepare: () => AccessWork | Promise<AccessWork>,
): Promise<number> {
  return runTool(name, async () => {
    const work = await prepare();
    const board = new LocalBoard(name, options.config, { editsConfig: false });
    await AccessStore.open(board, async (store, { hosts: [own] }) => {
      invariant(own !== undefined, 'a session has a server');
      const run = new AccessRun(board, store, await AccessSurvey.run(own), options);
      await run.finish(await work(run));
    }).catch((error: unknown) => {
      throw toFailure(error);
    });
    return ExitCode.ok;
  });
}

export class AccessRun {
  readonly board: LocalBoard;
  readonly store: AccessStore;
  readonly survey: AccessSurvey;
  private readonly options: AccessOptions;
  private hasWritten = false;

  constructor(board: LocalBoard, store: AccessStore, survey: AccessSurvey, options: AccessOptions) {
    this.board = board;
    this.store = store;
    this.survey = survey;
    this.options = options;
  }

  get isClosed(): boolean {
    return this.survey.view.access === 'closed';
  }

  get requiresLogin(): boolean {
    return requiresLogin(this.survey.view);
  }

  command(words: CommandWords): string {
    return boardCommand(this.board, words);
  }

  async update(
    edit: (document: AccessDocument) => AccessDocument,
    ifInvalid?: AccessDocument,
  ): Promise<AccessChange> {
    const { dryRun } = this.options;
    const check = async (change: AccessChange): Promise<void> => {
      if (onlyDeletes(change)) return;
      this.survey.refuseOldMembers('this change');
      const isUnknown = this.survey.members.some(({ isServing, view }) => isServing && !view);
      if (isUnknown && !dryRun) await this.recordBoards();
    };
    const change = await this.store.update(edit, { dryRun, ifInvalid, check });
    this.hasWritten ||= change.changed && !dryRun;
    return change;
  }

  /** An open ensemble that has never had a document does not know its boards' addresses. */
  async completeSurvey(): Promise<void> {
    const { survey, store } = this;
    const isReachable = survey.members.some(({ view, report }) => view && !report);
    if (!isReachable || this.options.dryRun || survey.members.some((it) => it.oldSoftware)) return;
    await store.createIfMissing();
    await survey.awaitChange(store.zxid);
  }

  /**
   * Waits until every serving member has reported its addresses, which only those do that honor
   * the document. Returns the other members that have no record.
   */
  async recordBoards(): Promise<number[]> {
    const { store, survey } = this;
    await store.createIfMissing();
    let missing = survey.members;
    const isComplete = await poll(RECORD_MS, async () => {
      const recorded = await store.readBoardAddresses();
      missing = survey.members.filter(({ sid }) => !recorded.some((it) => it.sid === sid));
      return !missing.some(({ isServing }) => isServing);
    });
    const sids = missing.map(({ sid }) => sid);
    if (isComplete) return sids;
    throw new CommandError(
      `nothing was changed, because the leader lacks the addresses of ${formatServers(sids)}`,
      ExitCode.rejected,
      `Every member must run this version; check with ${this.command('doctor')} on each board`,
    );
  }

  /** Names the members whose `subject` is missing. */
  unansweredLines(subject: string): string[] {
    const sids = this.survey.silentSids();
    return sids.length === 0 ? [] : [`No answer from ${formatServers(sids)}: ${subject}.`];
  }

  /** Shows `lines`, and throws CommandError unless the user agrees. */
  async confirm(lines: readonly string[], question: string): Promise<void> {
    const { json, yes } = this.options;
    if (!json) print(...lines);
    if (yes) return;
    if (json) notify(this.board.command, ...lines);
    if (json || !process.stdin.isTTY)
      throw new CommandError('nothing was changed. To go ahead without a question, pass --yes');
    if (!(await askYesOrNo(question))) throw new CommandError('nothing was changed');
  }

  async finish({ lines, json, failure }: Outcome): Promise<void> {
    const { survey, store, options, hasWritten } = this;
    if (hasWritten) await survey.awaitChange(store.zxid);
    const unanswered = survey.silentSids(hasWritten ? store.zxid : 0);
    const all = options.dryRun
      ? [json.changed ? 'This would be a change. Nothing was written.' : 'Nothing to change.']
      : [...lines];
    if (hasWritten && unanswered.length > 0)
      all.push(
        `Not confirmed by ${formatServers(unanswered)}. A server that is off or cut off applies ` +
          'the change before it serves in a quorum again.',
      );
    if (options.json) process.stdout.write(`${JSON.stringify({ ...json, unanswered }, null, 2)}\n`);
    else if (all.length > 0) print(...all);
    if (failure) throw failure;
  }
}

/** The matching clients of all members, by address. */
export function listClients({ reports }: AccessSurvey, isMatch: (it: ClientGroup) => boolean) {
  const clients = reports.flatMap(({ sid, clients }) =>
    clients.filter(isMatch).map((it) => ({ ...it, sid })),
  );
  return sumByAddress(clients).map(({ address, count, servers }) => {
    return { address, connections: count, servers };
  });
}

/** Keeps the order, and the other fields of each address's first entry. */
export function sumByAddress<Entry extends { address: string; count: number; sid: number }>(
  entries: readonly Entry[],
) {
  const sums = new Map<string, Omit<Entry, 'sid'> & { count: number; servers: number[] }>();
  for (const { sid, ...entry } of entries) {
    const address = entry.address.replace(/%.*/, '');
    const sum = sums.get(address) ?? { ...entry, address, count: 0, servers: [] };
    const servers = [...new Set([...sum.servers, sid])].sort((a, b) => a - b);
    sums.set(address, { ...sum, count: sum.count + entry.count, servers });
  }
  return [...sums.values()];
}

export function clientLines(clients: ReturnType<typeof listClients>): string[] {
  return formatTable(
    clients.map(({ address, connections, servers }) => [
      address,
      `${pluralize(connections, 'connection')} to ${formatServers(servers)}`,
    ]),
  );
}

/** A server that ignores the document has no entry to delete, and a rollback needs empty lists. */
function onlyDeletes({ before, after }: AccessChange): boolean {
  return (
    (before.closed || !after.closed) &&
    after.allowed.every((it) => before.allowed.includes(it)) &&
    after.users.every((user) => before.users.some((it) => isDeepStrictEqual(it, user)))
  );
}
