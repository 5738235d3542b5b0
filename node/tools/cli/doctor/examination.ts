/** Runs all checks of `picket doctor`, and assembles the report that `--json` prints. */

import type { Endpoint } from '../../../client/session/transport.ts';
import { ConfigError } from '../../../common/config/config-error.ts';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import type { BoardRole } from '../../../core/boards/board-report.ts';
import {
  type Finding,
  type FindingCode,
  type Findings,
  finding,
  rankFindings,
} from '../../../core/boards/finding.ts';
import { errorCode, errorMessage } from '../../../core/system-error.ts';
import type { TimeoutStatus } from '../../../core/zab/heartbeats.ts';
import { type OpenNote, openNote } from '../../../server/ensemble/health/access-mode.ts';
import { findProblems } from '../../../server/ensemble/health/problems.ts';
import type { PortState } from '../../../server/ensemble/probe-port.ts';
import { softwareOf } from '../../../server/ensemble/query-server.ts';
import { StorageError } from '../../../storage/log/errors.ts';
import {
  findLocalServer,
  type LocalServer,
  outputOf,
} from '../../management/board/local-server.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { boardAccessOf } from '../../management/connection/board-access.ts';
import type { ConnectionOptions } from '../../management/connection/connection-options.ts';
import { resolveTarget } from '../../management/connection/target.ts';
import { boardOf, type Survey, surveyEnsemble } from '../../management/members/survey.ts';
import { packageVersion } from '../../management/package-files.ts';
import { checkConfig } from '../check/check-command.ts';
import { accessFindings, readableFindings } from './access-findings.ts';
import { examineAddresses } from './address-findings.ts';
import { clockFindings, serverLineFindings } from './agreement-findings.ts';
import { backupFindings } from './backup-findings.ts';
import { type BoardExamination, boardFindings, examineBoard } from './board-findings.ts';
import { secretFindings } from './change-findings.ts';
import { configFindings, toFinding } from './config-findings.ts';
import { dataFindings, diskFindings } from './disk-findings.ts';
import { firewallFindings } from './firewall-findings.ts';
import { type FlushResult, flushFindings, testFlushes } from './flush-test.ts';
import { idFindings, mtuFindings, nameFindings, reachabilityFindings } from './network-findings.ts';
import { brokerFindings, portFindings, processFindings } from './server-findings.ts';
import { collectReports } from './survey-reports.ts';
import { systemFindings } from './system-findings.ts';
import { wifiFindings } from './wifi-findings.ts';

export interface ExaminationOptions extends ConnectionOptions {
  readonly user?: string | undefined;
}

export interface DoctorReport {
  readonly version: string;
  readonly file: string;
  /** Null if the configuration does not say which server this is. */
  readonly sid: number | null;
  readonly isRunning: boolean;
  /** The user for whom permissions were checked. */
  readonly user: string | null;
  /** The most likely cause first. */
  readonly findings: readonly Finding[];
  readonly servers: readonly ServerSummary[];
  /** Absent unless this server runs, and has peers. */
  readonly heartbeat?: TimeoutStatus | undefined;
  /** Absent unless a running server admits strangers. */
  readonly open?: OpenNote | undefined;
  readonly flush: FlushResult;
  readonly board: Pick<BoardExamination, 'model' | 'isKnown' | 'health' | 'signals' | 'sources'>;
}

/** Null stands for unknown. */
interface ServerSummary {
  readonly sid: number;
  readonly host: string;
  readonly addresses: readonly string[];
  readonly role: BoardRole | null;
  readonly software: string | null;
  readonly clockOffsetMs: number | null;
  readonly ports: Readonly<Record<'election' | 'quorum' | 'client', PortState | null>>;
}

export interface Examination {
  readonly report: DoctorReport;
  /** Undefined if zoo.cfg cannot be read. */
  readonly evidence?: { checked: ConfigReadResult; local: LocalServer; survey: Survey };
}

/** Findings that skip the flush test, because a write would fail or make the problem worse. */
const SKIPS_FLUSH_TEST: ReadonlyMap<FindingCode, string> = new Map([
  ['disk-failed', 'the disk has failed'],
  ['disk-read-only', 'the disk is read-only'],
  ['disk-full', 'the disk is full or nearly full'],
  ['board', 'the board is not healthy'],
  ['permissions', 'permissions are missing'],
  ['data', 'the data has a problem'],
]);

/** Throws CommandError for an invalid option, or if the examination needs sudo. */
export async function examine(file: string, options: ExaminationOptions): Promise<Examination> {
  const about = { version: packageVersion(), file };
  let checked: ConfigReadResult;
  try {
    checked = await checkConfig(file);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const findings = error.problems.map((it) => toFinding(it, ['error', 'config']));
    const server = { sid: null, isRunning: false, user: null, findings, servers: [] };
    const flush = { skipped: 'there is no configuration' };
    const board = summarizeBoard(await examineBoard(undefined));
    return { report: { ...about, ...server, flush, board } };
  }
  const { config } = checked;
  const local = findLocalServer(checked, options.user);
  const board = await examineBoard(config);
  // These checks block the event loop. Run them before the survey, or its queries could time out.
  const findings = [
    ...configFindings(checked),
    ...accessFindings(local),
    ...catchDiskErrors('the file modes', readableFindings(checked)),
    ...boardFindings(board, local),
    ...catchDiskErrors('the disk', diskFindings(local)),
    ...catchDiskErrors('the data', dataFindings(local)),
    ...catchDiskErrors('the system', systemFindings(config, local.sid)),
  ];
  const firewallRules = outputOf('iptables-save') + outputOf('nft', 'list', 'ruleset');
  const { endpoint, extra, notes } = await findEndpoints(local, options);
  const wholeSurvey = await surveyEnsemble(local, endpoint, extra);
  const { reports, survey } = collectReports(local, wholeSurvey);
  const { findings: addressFindings, unexplained } = await examineAddresses(local, survey);
  // A board that is cut off cannot tell who is missing, so it must not offer a recovery.
  const isCutOff = [...findings, ...addressFindings].some(
    ({ code }) => code === 'link-down' || code === 'no-address',
  );
  const missingSids = isCutOff ? [] : reports.missingSids;
  const problems = findProblems({
    ...reports,
    views: [...unexplained.views.values()],
    missingSids,
  });
  const haveOtherVoters = problems.some(
    ({ code, severity }) => code === 'members-differ' && severity === 'error',
  );
  const ofProcess = [...processFindings(local, survey)];
  const isOtherServer = ofProcess.some(({ code }) => code === 'data-in-use');
  findings.push(
    ...notes,
    ...addressFindings,
    ...nameFindings(local, unexplained),
    ...idFindings(local, unexplained),
    ...portFindings(checked, local, survey),
    ...ofProcess,
    ...(local.isRunning && !isOtherServer ? await secretFindings(local, survey) : []),
    ...(haveOtherVoters ? [] : await serverLineFindings(reports, survey)),
    ...firewallFindings(local, survey, firewallRules),
    ...reachabilityFindings(local, unexplained, wholeSurvey.members.length),
    ...(await mtuFindings(local, survey)),
    ...(await brokerFindings(local, survey)),
    // The probes above say more precisely why a member is offline.
    ...problems.filter(({ code }) => code !== 'peer-unreachable'),
    ...catchDiskErrors('the last backup', backupFindings(local, survey)),
    ...wifiFindings(survey),
  );
  const hasBadCertificate = findings.some(({ code, severity }) => {
    return severity === 'error' && (code === 'certificate' || code === 'handshake');
  });
  const usesCertificates = (config.tls.client.keyStore ?? config.tls.quorum.keyStore) !== undefined;
  findings.push(...clockFindings(local, survey, hasBadCertificate && usesCertificates));
  const skipped = findReasonToSkip(findings, local, survey);
  const flush = skipped === undefined ? await testFlushes(config) : { skipped };
  // One side of a split brain must stay stopped, so no finding may advise a start.
  const isSplit = findings.some(({ code }) => code === 'split-brain');
  const isAdvisable = ({ code }: Finding): boolean =>
    !isSplit || !['not-running', 'peer-down', 'peer-unreachable'].includes(code);
  const report = {
    ...about,
    sid: local.sid,
    isRunning: local.isRunning,
    open: openNote(reports.views),
    user: local.user?.name ?? null,
    findings: rankFindings([...findings.filter(isAdvisable), ...flushFindings(flush, config)]),
    servers: summarizeServers(local, { ...survey, members: wholeSurvey.members }),
    heartbeat: survey.views.get(local.sid ?? -1)?.heartbeat,
    flush,
    board: summarizeBoard(board),
  };
  return { report, evidence: { checked, local, survey: wholeSurvey } };
}

/** A disk that cannot be read is a finding, and must not end the examination. */
function* catchDiskErrors(subject: string, findings: Findings): Findings {
  try {
    yield* findings;
  } catch (error) {
    const code = errorCode(error);
    if (!(error instanceof StorageError) && code === '') throw error;
    const text = `${subject} could not be examined: ${errorMessage(error)}`;
    if (code !== 'EIO') yield finding('note', 'not-examined', text);
    else yield finding('error', 'disk-failed', text, 'look for disk errors in dmesg');
  }
}

async function findEndpoints(
  { config }: LocalServer,
  options: ConnectionOptions,
): Promise<{ endpoint: Endpoint | undefined; extra: readonly Endpoint[]; notes: Finding[] }> {
  const notes: Finding[] = [];
  const warn = (text: string): unknown => notes.push(finding('note', 'not-examined', text));
  const context = { board: boardAccessOf(config), opensSession: false, warn };
  const extra = options.server === undefined ? [] : (await resolveTarget(options, context)).hosts;
  try {
    const { hosts } = await resolveTarget({ ...options, server: undefined }, context);
    return { endpoint: hosts[0], extra, notes };
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    warn(`no server was queried: ${error.message}`);
    return { endpoint: undefined, extra, notes };
  }
}

function findReasonToSkip(
  findings: readonly Finding[],
  { sid, config }: LocalServer,
  survey: Survey,
): string | undefined {
  if (config.dataDir === '') return 'there is no dataDir';
  const health = sid === null ? null : (boardOf(survey, sid)?.health ?? null);
  const [reason] = findings.flatMap(({ code }) => SKIPS_FLUSH_TEST.get(code) ?? []);
  return reason ?? (health === null || health === 'sound' ? undefined : 'the board is not healthy');
}

function summarizeServers(local: LocalServer, survey: Survey): ServerSummary[] {
  return survey.members.map(({ sid, host, addresses, ports, ...member }) => {
    const isStopped = sid === local.sid && !local.isRunning;
    const contact = isStopped ? undefined : member.contact;
    return {
      sid,
      host,
      addresses,
      role: isStopped ? 'offline' : (boardOf(survey, sid)?.role ?? null),
      software: softwareOf(contact?.response) ?? null,
      clockOffsetMs: contact?.clockOffsetMs ?? null,
      ports: {
        election: ports?.election ?? null,
        quorum: ports?.quorum ?? null,
        client: contact?.port ?? null,
      },
    };
  });
}

function summarizeBoard(board: BoardExamination): DoctorReport['board'] {
  const { model, isKnown, health, signals, sources } = board;
  return { model, isKnown, health, signals, sources };
}
