/** The inviter's checks of the ensemble and of a joining board, and the choice of its id. */

import { loadConfigFile, readConfigText } from '../../../common/config/load-config.ts';
import { rejoinRemedy } from '../../../common/config/remedies.ts';
import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { SID_MAX } from '../../../core/tree/sessions/session-id-generator.ts';
import { isLoopbackHost } from '../../../core/zab/membership/client-address.ts';
import {
  findServer,
  formatMembership,
  type Membership,
} from '../../../core/zab/membership/configuration.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import type { BrdsResponse } from '../../../server/admin/words/boards.ts';
import { queryEndpoint } from '../../../server/ensemble/member-queries.ts';
import { explainNewcomer, isDeliberate } from '../../../server/runtime/data-advice.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import {
  isSameAddress,
  RENAME_REMEDY,
  requireOpenPorts,
  resolve,
} from '../../management/board/addresses.ts';
import { type LocalBoard, leaveRemedy, SUPER_DIGEST } from '../../management/board/local-board.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { poll } from '../../management/command/poll.ts';
import { accessEnsemble, queryOwnServer } from '../../management/members/ensemble-state.ts';
import type { JoinRequest, Offer } from './messages.ts';
import { readSharedFiles } from './shared-files.ts';
import { listSharedKeys } from './shared-keys.ts';

type Request = JoinRequest & { readonly server: ServerSpec };
export type Secrets = Pick<Offer, 'clusterKey' | 'superLogin'>;

/** Longer than an election. */
const LEADER_TIMEOUT_MS = 5000;
/** Also in the lines that a command has commented out, since other files may still list that id. */
const USED_ID = /^(?:# Before picket \w+: )?(?:server|picket\.domain|picket\.power)\.(\d+)/gm;
const ROTATION_REMEDY = `finish it first (see ${helpCommand('operate/tls#rotating-the-key')})`;

/** Throws unless this board has all that an invitation needs. */
export function readSecrets(board: LocalBoard): Secrets {
  const { config } = loadConfigFile(board.file);
  if (config.mode === 'standalone')
    throw new CommandError(
      `the inviting board is not in an ensemble; start one there with ${picket('init')}`,
    );
  const { clusterKey = '', superLogin = '' } = board;
  const missing = [
    !config.reconfigEnabled && 'reconfigEnabled=true',
    config.clusterTls !== 'require' && 'picket.cluster.tls=require',
    config.mayStartEmpty && 'db.autocreate=false',
    config.voters.max === 0 && 'picket.voters=5 (or 3)',
    config.superDigest === undefined && SUPER_DIGEST,
    superLogin === '' && `the super user's USER:PASSWORD in ${board.loginFile}`,
  ].filter(Boolean);
  if (missing.length > 0)
    throw new CommandError(
      `every member first needs ${missing.join(', ')}; see ${helpCommand('operate/joining')}`,
    );
  if (config.secondClusterKeyFile !== undefined)
    throw new CommandError(`a key rotation is in progress; ${ROTATION_REMEDY}`, ExitCode.rejected);
  return { clusterKey, superLogin };
}

export async function requireServer(board: LocalBoard): Promise<BrdsResponse> {
  const view = await queryOwnServer(board);
  if (view !== undefined) return view;
  const remedy = `start it, or run ${picket('invite')} on another member`;
  throw new CommandError(
    `the inviting board's server does not respond; ${remedy}`,
    ExitCode.unreachable,
  );
}

/** Writes the current members into zoo.cfg, and returns them with the leader's view. */
export async function updateMembers(
  board: LocalBoard,
): Promise<{ members: Membership; view: BrdsResponse }> {
  await poll(LEADER_TIMEOUT_MS, async () => (await requireServer(board)).leaderSid !== null);
  const own = await requireServer(board);
  if (own.leaderSid === null) {
    throw new CommandError(
      'the ensemble has no quorum; picket status on a member shows the missing voters',
      ExitCode.noQuorum,
      `Start them. If their data is lost, run ${picket('recover')} on a surviving board ` +
        `(see ${helpCommand('operate/recovery')}), and then join without --replace`,
    );
  }
  const { current, leader } = await (await accessEnsemble(board)).findLeader();
  if (findServer(current, own.askedSid) === undefined)
    throw new CommandError(
      `the inviting board is not a member; run ${picket('invite')} on another`,
    );
  // A member may have moved to an address that is only in the files so far.
  const servers = current.servers.map((server) => {
    return { ...server, host: (own.boards.find(({ sid }) => sid === server.sid) ?? server).host };
  });
  board.update(servers);
  return { members: { ...current, servers }, view: (await queryEndpoint(leader)).boards ?? own };
}

export async function makeOffer(
  board: LocalBoard,
  request: Request,
): Promise<Omit<Offer, keyof Secrets>> {
  readSecrets(board);
  const { members, view } = await updateMembers(board);
  if (view.otherKeySids !== undefined) {
    const problem = "the members' cluster keys differ, as during a key rotation";
    throw new CommandError(`${problem}; ${ROTATION_REMEDY}`, ExitCode.rejected);
  }
  const { config, settings } = board.read();
  refuseAsNewcomer(request, members, view);
  if (request.hasData && request.sid === null) {
    const remedy = `To set it aside, ${leaveRemedy(request.file)}. Then join again`;
    throw new CommandError('the joining board has data already', ExitCode.conflict, remedy);
  }
  await checkName(request, members.servers);
  const onlineSids = view.boards.filter(({ role }) => isServingRole(role)).map(({ sid }) => sid);
  const used = Array.from(readConfigText(board.file).matchAll(USED_ID), ([, sid]) => Number(sid));
  const sid = chooseId(request, members, onlineSids, used);
  const { clientPort } = request.server;
  await requireOpenPorts(request.server, ...(clientPort && config.clientPort ? [clientPort] : []));
  const { domains = {} } = view.boards.find((it) => it.sid === sid) ?? {};
  return {
    sid,
    ensembleId: view.ensembleId ?? '',
    members: formatMembership(members),
    onlineSids,
    settings: { ...listSharedKeys(settings), clientPort: `${config.clientPort}` },
    files: readSharedFiles(board),
    domain: Object.entries(domains)
      .map((it) => it.join('='))
      .join(),
  };
}

export async function checkName(
  { server: { host }, addresses }: Request,
  servers: readonly ServerSpec[],
): Promise<void> {
  const isOnLoopback = servers.every((it) => isLoopbackHost(it.host));
  if (isOnLoopback !== isLoopbackHost(host)) {
    const remedy = isOnLoopback ? 'as in 127.0.0.1:2889:3889' : 'that the other boards can reach';
    const problem = `${isOnLoopback ? 'the ensemble' : host} is only on loopback`;
    throw new CommandError(`${problem}; give an --address ${remedy}`);
  }
  const resolved = await resolve(host);
  if (isOnLoopback || resolved.some((it) => addresses.includes(it))) return;
  const problem = `for the ensemble, ${host} is another machine, ${resolved.join(', ')}`;
  throw new CommandError(`${problem}; ${RENAME_REMEDY}`, ExitCode.conflict);
}

/** If the joining board lists this one, but not the reverse, the data that matters is there. */
function refuseAsNewcomer({ membership }: Request, own: Membership, view: BrdsResponse): void {
  const known = parseConfiguration(membership?.members ?? '');
  if (membership === null || known === null) return;
  const shared = known.servers.filter((it) => own.servers.some((ours) => isSameAddress(it, ours)));
  const [newcomer] = shared;
  if (newcomer === undefined || shared.some(({ sid }) => sid === membership.sid)) return;
  const isOldCopy = membership.ensembleId === view.ensembleId;
  const { hasLeader } = membership;
  if (isOldCopy ? known.configVersion <= own.configVersion : isDeliberate(view, hasLeader)) return;
  const board = `server ${newcomer.sid} (${newcomer.host}) of the joining board's ensemble`;
  const steps = rejoinRemedy(view.site, true);
  const { reason, remedy } = explainNewcomer(board, isOldCopy, hasLeader, steps);
  throw new CommandError(`${reason}; ${remedy}`, ExitCode.conflict);
}

function chooseId(
  request: Request,
  members: Membership,
  online: readonly number[],
  used: readonly number[],
): number {
  const { server, sid, isReplacement, hasData } = request;
  const conflict = (text: string): CommandError => new CommandError(text, ExitCode.conflict);
  const namesake = members.servers.find((it) => isSameAddress(it, server));
  if (hasData && sid !== null && findServer(members, sid) !== namesake)
    throw conflict(
      `the joining board has data already, as a server ${sid} that this ensemble does not know. ` +
        `To set it aside, ${leaveRemedy(request.file)}. Then join again`,
    );
  if (namesake !== undefined) {
    const subject = `server ${namesake.sid} has the name ${server.host}`;
    if (namesake.sid === sid) return sid;
    if (online.includes(namesake.sid))
      throw conflict(`${subject}, and is online; ${RENAME_REMEDY}`);
    if (isReplacement) return namesake.sid;
    throw conflict(
      `${subject}. If this is that board with a new disk, add --replace. ` +
        `Otherwise, ${RENAME_REMEDY}`,
    );
  }
  if (hasData && sid !== null) return sid;
  if (isReplacement) {
    const [own, ...names] = [server, ...members.servers].map(
      (it) => `${it.host}:${it.quorumPort}:${it.electionPort}`,
    );
    throw conflict(
      `--replace: ${own} is not among the members, ${names.join(', ')}; ` +
        'omit it to join as a new one',
    );
  }
  const free = Array.from({ length: SID_MAX }, (_, i) => i + 1).filter(
    (it) => !findServer(members, it),
  );
  const next = free.find((it) => it > Math.max(...used)) ?? free[0];
  if (next === undefined) throw conflict('all server ids are in use; remove a member first');
  return next;
}
