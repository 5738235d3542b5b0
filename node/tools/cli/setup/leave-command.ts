/** `picket leave`: removes this board from its ensemble, and undoes `init` or `join`. */

import fs from 'node:fs';
import path from 'node:path';
import type { Endpoint } from '../../../client/session/transport.ts';
import { boardCommand } from '../../../common/config/remedies.ts';
import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { invariant } from '../../../core/invariant.ts';
import {
  type Configuration,
  findServer,
  verifierOf,
} from '../../../core/zab/membership/configuration.ts';
import { storedInForce } from '../../../core/zab/membership/configurations.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import type { BrdsResponse } from '../../../server/admin/words/boards.ts';
import { queryEndpoint } from '../../../server/ensemble/member-queries.ts';
import { reportedDomains } from '../../../server/ensemble/reported-members.ts';
import { explainOwnRename, findOwnRename } from '../../../server/main/renamed-boards.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import {
  LAST_BACKUP_FILE_NAME,
  MY_ID_FILE_NAME,
  RECOVERY_PLAN_NAME,
} from '../../../storage/log/layout.ts';
import { tryReadStoredMembership } from '../../../storage/offline/picket-data.ts';
import { lockAndSetAside } from '../../../storage/offline/set-aside.ts';
import { findForeignAddress, isSameAddress } from '../../management/board/addresses.ts';
import { type LocalBoard, SUPER_DIGEST } from '../../management/board/local-board.ts';
import { disableServices, isRunning, stopServer } from '../../management/board/services.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { poll } from '../../management/command/poll.ts';
import { notify, print } from '../../management/command/report.ts';
import { toFailure } from '../../management/connection/failure.ts';
import { findRisks, planChange, type Step } from '../../management/members/change-plan.ts';
import type { EnsembleAccess } from '../../management/members/ensemble-access.ts';
import {
  accessEnsemble,
  queryOwnServer,
  summarize,
} from '../../management/members/ensemble-state.ts';
import { removeDefaultBackupSettings } from './daily-backups.ts';
import { retryChange, runSetup } from './setup-run.ts';
import { planFileRemoval } from './shared-files.ts';

export interface LeaveOptions {
  readonly config: string;
  readonly force: boolean;
  readonly local: boolean;
}

const ENSEMBLE_KEYS = [
  ...['reconfigEnabled', 'standaloneEnabled', 'quorumListenOnAllIPs', 'db.autocreate'],
  ...['picket.cluster.tls', 'picket.cluster.keyFile', 'picket.cluster.secondKeyFile'],
  ...['picket.repair', 'picket.voters', 'picket.leader.prefer', SUPER_DIGEST],
];
/** Long enough for an observer to become a standby after it has joined, or after an election. */
const STANDBY_TIMEOUT_MS = 20_000;
const SETTLE_TIMEOUT_MS = 10_000;

export function runLeave(options: LeaveOptions): Promise<number> {
  return runSetup('leave', options.config, async (board) => {
    if (board.config.servers.length === 0 && !options.local) {
      print('This board is not in an ensemble. Nothing was changed.');
      // An interrupted join may have written the secrets, but not zoo.cfg.
      if (fs.existsSync(board.keyFile)) print(`It still has a cluster key. ${localRemedy(board)}.`);
      return;
    }
    if (options.local) await refuseServingMember(board);
    // An interrupted run deletes the login only after the member and its data are gone.
    const isRemoved = !board.hasData && board.superLogin === undefined;
    const lines =
      options.local || isRemoved
        ? [
            `If the ensemble still lists this server, return with ${picket('join --replace')}, ` +
              `or run ${picket('members remove')} on a member.`,
          ]
        : await removeMember(board, options.force);
    await reset(board);
    print(
      'This board has left. Its server is stopped, and its secrets are deleted.',
      'Only a key rotation and a new super user revoke copies of them: ' +
        `see ${helpCommand('operate/joining')}.`,
      ...lines,
    );
  });
}

async function refuseServingMember(board: LocalBoard): Promise<void> {
  const view = isRunning(board) ? await queryOwnServer(board) : undefined;
  const { leaderSid = null, boards = [], askedSid } = view ?? {};
  const own = boards.find(({ sid }) => sid === askedSid);
  if (leaderSid === null || own === undefined || boards.length === 1) return;
  if (view?.reconfigured?.isMember === false) return;
  if ((await findForeignAddress(own.host).catch(() => null)) !== null) return;
  throw new CommandError(
    'this server is a serving member; omit --local, or stop it first',
    ExitCode.boardNeeded,
  );
}

/**
 * Returns the summary of the remaining ensemble. It puts the members into zoo.cfg, because a
 * repeated command finds them only there once the data is gone.
 */
async function removeMember(board: LocalBoard, isForced: boolean): Promise<string[]> {
  const { config } = board;
  const own = findServer(config, config.sid);
  if (own === undefined) throw cloneError(board);
  await requireOwnHost(board, own);
  const { servers } = storedInForce(config, tryReadStoredMembership(config)) ?? config;
  if (servers.every(({ sid }) => sid === own.sid)) {
    const problem = 'this is the last member, so leaving ends the ensemble';
    if (!isForced)
      throw new CommandError(problem, ExitCode.boardNeeded, 'To go ahead anyway, add --force');
    board.update(servers);
    return ['It was the last member, so the ensemble no longer exists.'];
  }
  if (!config.reconfigEnabled || board.superLogin === undefined) {
    const problem = `this needs reconfigEnabled=true, and the super user in ${board.loginFile}`;
    throw new CommandError(problem, undefined, `See ${helpCommand('setups/reconfiguration')}`);
  }
  const ensemble = await accessEnsemble(board, servers);
  await ensemble.findLeader().catch((error: unknown) => {
    if (toFailure(error).exitCode !== ExitCode.unreachable) throw error;
    const remedy = `Start the missing voters. ${localRemedy(board)}`;
    throw new CommandError('found no leader, and changed nothing', ExitCode.noQuorum, remedy);
  });
  await retryChange(async () => {
    const view = await awaitStandby(ensemble, own.sid);
    const { current, leader } = await ensemble.findLeader();
    const listed = findServer(current, own.sid);
    if (listed === undefined || !isSameAddress(listed, own)) return;
    await refuseClone(board, leader);
    const { online, atRisk } = await ensemble.survey(current, leader);
    const step = planRemoval(current, own.sid, online, atRisk, view, isForced);
    board.update(current.servers);
    await ensemble.commit(step.members, current.configVersion);
    notify(board.command, step.summary);
    await poll(SETTLE_TIMEOUT_MS, async () => {
      const servers = step.members.servers.filter(({ sid }) => online.has(sid));
      const reports = await Promise.all(servers.map((it) => ensemble.queryMember(it)));
      return (
        reports.some(({ mode }) => mode === 'leader') &&
        reports.every(
          ({ mode }, index) =>
            mode !== undefined && (mode === 'observer') === (servers[index]?.role === 'observer'),
        )
      );
    });
  });
  return await summarize(board, ensemble);
}

/** A board that has lost its name or address looks like a clone, which must not remove a member. */
async function requireOwnHost(board: LocalBoard, own: ServerSpec): Promise<void> {
  const { sid, host } = own;
  const foreign = await findForeignAddress(host).catch(() => undefined);
  if (foreign === null) return;
  const rename = await findOwnRename(own);
  if (rename !== null) {
    const { text, remedy } = explainOwnRename(rename);
    throw new CommandError(text, ExitCode.rejected, `Leaving needs the old name; ${remedy}`);
  }
  const doctor = boardCommand(board, 'doctor');
  const remedy = `To find the cause, run ${doctor}. ${localRemedy(board)}`;
  if (foreign === undefined) {
    const problem = `${host}, the name of server ${sid}, does not resolve`;
    throw new CommandError(problem, ExitCode.unreachable, remedy);
  }
  const problem =
    `server ${sid} is listed at ${foreign}, which is not this board: the address in zoo.cfg, ` +
    '/etc/hosts or DNS is outdated, or this disk may be a clone';
  throw new CommandError(problem, ExitCode.rejected, remedy);
}

/** A clone's /etc/hosts may resolve the name to itself, but the leader sees the original serve. */
async function refuseClone(board: LocalBoard, leader: Endpoint): Promise<void> {
  const { sid } = board.config;
  const isServingIn = (view: BrdsResponse | undefined): boolean =>
    isServingRole(view?.boards.find((it) => it.sid === sid)?.role);
  const isOriginal = async (): Promise<boolean> =>
    isServingIn(await queryOwnServer(board)) || !isServingIn((await queryEndpoint(leader)).boards);
  if (!(await poll(SETTLE_TIMEOUT_MS, isOriginal))) throw cloneError(board);
}

function localRemedy(board: LocalBoard): string {
  return `To reset only this board, run ${boardCommand(board, 'leave --local')}`;
}

function cloneError(board: LocalBoard): CommandError {
  const problem = `server ${board.config.sid} is another machine, so this disk may be a clone`;
  return new CommandError(problem, ExitCode.rejected, localRemedy(board));
}

/** Returns the leader's view, once the observers that could replace `sid` are standbys. */
async function awaitStandby(
  ensemble: EnsembleAccess,
  sid: number,
): Promise<BrdsResponse | undefined> {
  const { current, leader } = await ensemble.findLeader();
  let view: BrdsResponse | undefined;
  await poll(current.verifier.isParticipant(sid) ? STANDBY_TIMEOUT_MS : 0, async () => {
    view = (await queryEndpoint(leader)).boards;
    if (view?.automaticVoters === undefined) return true;
    const { standbys } = view.automaticVoters;
    return view.boards.every((it) => it.role !== 'observing' || standbys.includes(it.sid));
  });
  return view;
}

/** Gives the vote to the standby that leaves the fewest risks, in the same reconfiguration. */
function planRemoval(
  current: Configuration,
  leaving: number,
  online: ReadonlySet<number>,
  atRisk: readonly number[],
  view: BrdsResponse | undefined,
  isForced: boolean,
): Step {
  const { boards = [], automaticVoters } = view ?? {};
  const { participants } = current.verifier;
  if (participants.size === 1 && participants.has(leaving)) {
    const remedy = `First let the observers leave, or use ${picket('members promote')} or remove`;
    throw new CommandError('this server is the only voter', ExitCode.boardNeeded, remedy);
  }
  const [removal] = planChange(current, online, { leaving });
  invariant(removal !== undefined, 'removing a member takes a step');
  const standbys = participants.has(leaving) ? (automaticVoters?.standbys ?? []) : [];
  const swaps = standbys.flatMap((sid) => {
    const servers = removal.members.servers.map((it) =>
      it.sid === sid ? ({ ...it, role: 'participant' } as const) : it,
    );
    const members = { ...removal.members, servers };
    // An observer acknowledges nothing, so the other voters must commit the change.
    const others = new Set([...online].filter((it) => it !== sid));
    if (!online.has(sid) || participants.has(sid) || !verifierOf(members).containsQuorum(others))
      return [];
    return {
      ...removal,
      members,
      summary: `${removal.summary}, and gave its vote to server ${sid}`,
    };
  });
  const risksOf = (step: Step): string[] =>
    findRisks(current, online, [step], reportedDomains(boards), atRisk);
  const best = [...swaps, removal].reduce((a, b) =>
    risksOf(b).length < risksOf(a).length ? b : a,
  );
  const [risk] = risksOf(best);
  if (isForced || risk === undefined) return best;
  throw new CommandError(risk, ExitCode.boardNeeded, 'To go ahead anyway, add --force');
}

/** zoo.cfg goes last, because its server lines tell a repeated command that work is left. */
async function reset(board: LocalBoard): Promise<void> {
  const { config } = board;
  await disableServices(board);
  await stopServer(board);
  const { targets } = lockAndSetAside(config);
  if (targets.length > 0) print(`Moved the data to ${targets.join(' and ')}.`);
  board.finish();
  board.remove(board.loginFile);
  for (const file of [board.keyFile, config.clusterKeyFile, config.secondClusterKeyFile]) {
    if (file?.startsWith(board.keyFile)) board.remove(file);
    else if (file !== undefined) print(`Delete ${file} yourself, unless another server uses it.`);
  }
  const { files, values } = planFileRemoval(board);
  for (const file of files) board.remove(file);
  removeDefaultBackupSettings(board);
  for (const name of [LAST_BACKUP_FILE_NAME, RECOVERY_PLAN_NAME, MY_ID_FILE_NAME])
    board.remove(path.join(config.dataDir, name));
  board.update([], {
    ...values,
    ...board.withoutKeysOfIds,
    ...Object.fromEntries(ENSEMBLE_KEYS.map((key) => [key, null])),
  });
}
