/** Asks every member what only it knows: its clients, its refusals and its JAAS users. */
import { sendFourLetterWord } from '../../../client/session/four-letter-word.ts';
import type { Endpoint } from '../../../client/session/transport.ts';
import { upgradeRemedy } from '../../../common/config/remedies.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import {
  type AccessReport,
  decodeAccessReport,
} from '../../../server/admin/words/access-report.ts';
import type { BrdsResponse } from '../../../server/admin/words/boards.ts';
import {
  QUERY_TIMEOUT_MS,
  queryServer,
  softwareOf,
} from '../../../server/ensemble/query-server.ts';
import { endpointOf } from '../../../server/ensemble/reported-members.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../command/command-error.ts';
import { poll } from '../command/poll.ts';

export interface SurveyedMember {
  readonly sid: number;
  readonly host: string;
  readonly endpoint: Endpoint;
  /** According to this board's server. */
  readonly isServing: boolean;
  /** Undefined unless it has responded to `brds`. */
  readonly view: BrdsResponse | undefined;
  /** Its software, if that is known to ignore the access document. */
  readonly oldSoftware: string | undefined;
  /** A server answers another board only once it has that board's addresses. */
  report: AccessReport | undefined;
}

const REPORT_BYTES_MAX = 16 * 1024 * 1024;
const CONFIRM_MS = 5000;

export class AccessSurvey {
  /** The response of this board's server. */
  readonly view: BrdsResponse;
  readonly members: readonly SurveyedMember[];

  /** `own` is this board's server. Throws CommandError. */
  static async run(own: Endpoint): Promise<AccessSurvey> {
    const response = await queryServer(own);
    if (response.kind !== 'boards')
      throw new CommandError(
        "this board's server does not respond; repeat the command, or run it on another board",
        ExitCode.unreachable,
      );
    const ownView = response.boards;
    const members = ownView.boards.map(async (board): Promise<SurveyedMember> => {
      const { sid, host, role, health } = board;
      const isOwn = sid === ownView.askedSid;
      const endpoint = isOwn ? own : endpointOf(board, ownView, own);
      const [answer, report] = await Promise.all([
        isOwn ? response : queryServer(endpoint),
        queryReport({ sid, endpoint }),
      ]);
      const isIt = answer.kind === 'boards' && answer.boards.askedSid === sid;
      const view = isIt ? answer.boards : undefined;
      const isServing = isServingRole(role);
      // ZooKeeper reports no health to its leader, even if its client port cannot be reached.
      const isOld = view
        ? view.access === undefined
        : answer.kind === 'srvr' || (isServing && health === null);
      const oldSoftware = isOld ? (softwareOf(answer) ?? 'Apache ZooKeeper') : undefined;
      return { sid, host, endpoint, isServing, view, oldSoftware, report };
    });
    return new AccessSurvey(ownView, await Promise.all(members));
  }

  private constructor(view: BrdsResponse, members: readonly SurveyedMember[]) {
    this.view = view;
    this.members = members;
  }

  get reports(): AccessReport[] {
    return this.members.flatMap(({ report }) => report ?? []);
  }

  /** The members without a report that has the change with this zxid. */
  silentSids(zxid = 0): number[] {
    return this.members.flatMap(({ sid, report }) => ((report?.zxid ?? -1) < zxid ? sid : []));
  }

  /** Renews the reports, and waits briefly until each serving member has applied the change. */
  async awaitChange(zxid: number): Promise<void> {
    let pending = this.members.filter((it) => it.isServing && it.view?.access !== undefined);
    await poll(CONFIRM_MS, async () => {
      await Promise.all(
        pending.map(async (member) => {
          member.report = (await queryReport(member)) ?? member.report;
        }),
      );
      pending = pending.filter(({ sid }) => this.silentSids(zxid).includes(sid));
      return pending.length === 0;
    });
  }

  /** `subject` is what such a member would ignore. Throws CommandError. */
  refuseOldMembers(subject: string): void {
    const old = this.members.filter(({ oldSoftware }) => oldSoftware !== undefined);
    const software = old.map(({ oldSoftware = '' }) => oldSoftware);
    if (old.length === 0) return;
    const remedy = software.every((it) => it.startsWith('Picket '))
      ? `First ${upgradeRemedy(this.view.site, software)}`
      : `First finish the migration: see ${helpCommand('setups/migration')}`;
    const names = [...new Set(software)].join(', ');
    const servers = formatServers(old.map(({ sid }) => sid));
    throw new CommandError(
      `nothing was changed, because ${servers} (${names}) would ignore ${subject}`,
      ExitCode.rejected,
      remedy,
    );
  }
}

async function queryReport({ sid, endpoint }: Pick<SurveyedMember, 'sid' | 'endpoint'>) {
  const limits = { timeoutMs: QUERY_TIMEOUT_MS, bytesMax: REPORT_BYTES_MAX };
  const text = await sendFourLetterWord('accs', { ...endpoint, ...limits });
  const report = decodeAccessReport(Buffer.from(text, 'latin1').toString());
  return report?.sid === sid ? report : undefined;
}
