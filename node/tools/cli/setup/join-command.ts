/**
 * `picket join`. The files are written before the server becomes a member, so that a repeated
 * command recognizes that member as its own. It joins as an observer, which cannot cost the quorum.
 * The server has no join code: versioned reconfigurations add the member, and settle races.
 */

import { boardCommand } from '../../../common/config/remedies.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { listInterfaces } from '../../../common/names/interfaces.ts';
import { hasDurableStorage } from '../../../core/boards/board-report.ts';
import {
  type Configuration,
  findServer,
  sidsWithRole,
} from '../../../core/zab/membership/configuration.ts';
import { storedInForce } from '../../../core/zab/membership/configurations.ts';
import { formatServerLine, type ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { queryEndpoint } from '../../../server/ensemble/member-queries.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { tryReadStoredMembership } from '../../../storage/offline/picket-data.ts';
import { peekEnsembleId } from '../../../storage/replica/ensemble-file.ts';
import {
  chooseAddress,
  isSameAddress,
  requireOpenPorts,
  whileListening,
  withClientAddress,
} from '../../management/board/addresses.ts';
import { type LocalBoard, leaveRemedy } from '../../management/board/local-board.ts';
import { isRunning, startServer } from '../../management/board/services.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { print } from '../../management/command/report.ts';
import { planChange } from '../../management/members/change-plan.ts';
import type { EnsembleAccess } from '../../management/members/ensemble-access.ts';
import {
  accessEnsemble,
  awaitOwnServer,
  queryOwnServer,
  summarize,
} from '../../management/members/ensemble-state.ts';
import { awaitCaughtUp, awaitDialable } from '../../management/members/readiness.ts';
import { packageVersion } from '../../management/package-files.ts';
import { turnOnBackups } from './daily-backups.ts';
import { type Channel, connect } from './invitation.ts';
import { readInvitation } from './invitation-argument.ts';
import { STEP_TIMEOUT_MS } from './limits.ts';
import { decodeOffer, type JoinerMembership, type JoinRequest } from './messages.ts';
import { checkDomainOption, requireLiteralValues, retryChange, runSetup } from './setup-run.ts';
import { planInheritedFiles, withoutAccessKeys } from './shared-files.ts';
import { adoptSharedKeys } from './shared-keys.ts';

export interface JoinOptions {
  readonly config: string;
  readonly address?: string;
  readonly domain?: string;
  readonly secretFile?: string;
  readonly replace: boolean;
  /** In milliseconds. */
  readonly wait: number;
  readonly unattended?: boolean;
  /** In milliseconds. */
  readonly for: number;
}

type Offer = ReturnType<typeof decodeOffer>;

/** Each board that joins through another invitation at the same time can take the offered id. */
const OFFERS_MAX = 8;
export const IDS_TAKEN = 'other boards keep taking the offered id';
/** From here on, the leader chooses the voters. */
const VOTERS_MIN = 3;

export function runJoin(argument: string, options: JoinOptions): Promise<number> {
  return runSetup('join', options.config, async (board) => {
    checkDomainOption(options.domain);
    requireLiteralValues(board);
    const { inviter, secret } = await readInvitation(argument, options.secretFile);
    const address = await chooseAddress(options.address);
    refuseForeignData(board, address);
    for (let count = 0; count < OFFERS_MAX; count += 1) {
      const channel = await connect(inviter, secret);
      if (await join(board, channel, address, options).finally(() => channel.close()))
        return await turnOnBackups(board);
    }
    throw new CommandError(`${IDS_TAKEN}; repeat this command`, ExitCode.conflict);
  });
}

/** Only the inviter can tell whether a member should give up its data. */
export function refuseForeignData(board: LocalBoard, address: ServerSpec): void {
  if (board.hasData && earlierId(board, address) === null && storedMembers(board) === null)
    throw existingData(board);
}

/** Returns false if another board has taken the id. */
export async function join(
  board: LocalBoard,
  channel: Channel,
  address: ServerSpec,
  options: JoinOptions,
): Promise<boolean> {
  const offer = await requestOffer(board, channel, address, options);
  const wasServing = offer.onlineSids.includes(offer.sid) && isRunning(board);
  const others = offer.servers.filter(
    ({ sid }) => sid !== offer.sid && offer.onlineSids.includes(sid),
  );
  const securePorts = requireSameSecurePort(board, offer);
  await Promise.all(
    others.map((it) => requireOpenPorts(it, ...(it.clientPort ? [it.clientPort] : securePorts))),
  );
  const domain = options.domain ?? ((options.replace && offer.domain) || undefined);
  const own = await install(board, offer, address, domain, options.unattended === true);
  const ensemble = await accessEnsemble(board, others.length > 0 ? others : undefined);
  if (!(await retryChange(() => addObserver(ensemble, own)))) return false;
  channel.send({ step: 'added' });
  const summary = await finishJoin(board, ensemble, own, options.wait);
  channel.send({ step: 'joined' });
  const kept = `This board was already serving as server ${own.sid}, and keeps its data.`;
  print(wasServing ? kept : `Joined as server ${own.sid}.`, ...summary);
  return true;
}

/** Returns the summary of the ensemble. */
export async function finishJoin(
  board: LocalBoard,
  ensemble: EnsembleAccess,
  own: ServerSpec,
  waitMs: number,
): Promise<string[]> {
  await startServer(board);
  await awaitOwnServer(board, waitMs);
  if (await mayVote(board, ensemble)) await retryChange(() => promote(ensemble, own, waitMs));
  const { current } = await ensemble.findLeader();
  await awaitOwnServer(board, waitMs, current.verifier.isParticipant(own.sid));
  board.update(current.servers);
  return await summarize(board, ensemble);
}

async function requestOffer(
  board: LocalBoard,
  channel: Channel,
  address: ServerSpec,
  options: JoinOptions,
): Promise<Offer> {
  const { config, hasData } = board;
  const server = withClientAddress(address, config.clientPort);
  const membership = await describeMembership(board);
  const exchange = () => {
    channel.send({
      version: packageVersion(),
      line: formatServerLine(server),
      addresses: listInterfaces().map((it) => it.address),
      isReplacement: options.replace,
      sid: earlierId(board, address),
      hasData,
      membership,
      file: board.file,
    } satisfies JoinRequest);
    return channel.receive(2 * STEP_TIMEOUT_MS);
  };
  const message = await (isRunning(board) ? exchange() : whileListening(server, exchange));
  if (message === null) {
    const remedy = `run ${picket('invite')} again, and use the command that it prints`;
    throw new CommandError(`the invitation has ended; ${remedy}`, ExitCode.unreachable);
  }
  const offer = decodeOffer(message);
  if (!hasData) return offer;
  const isSameEnsemble =
    (peekEnsembleId(new OsDisk(), config) ?? offer.ensembleId) === offer.ensembleId;
  if (isSameEnsemble && offer.sid === config.sid && offer.clusterKey === board.clusterKey)
    return offer;
  throw existingData(board);
}

async function describeMembership(board: LocalBoard): Promise<JoinerMembership | null> {
  const { config } = board;
  const members = storedMembers(board);
  const ensembleId = members && peekEnsembleId(new OsDisk(), config);
  if (members === null || ensembleId === null) return null;
  const view = isRunning(board) ? await queryOwnServer(board) : undefined;
  const hasLeader = view !== undefined && view.leaderSid !== null;
  return { sid: config.sid, ensembleId, members: members.text, hasLeader };
}

/** Null unless they are this server and at least one other. */
function storedMembers({ config }: LocalBoard): Configuration | null {
  const members = storedInForce(config, tryReadStoredMembership(config));
  const isMember = members !== null && findServer(members, config.sid) !== undefined;
  return isMember && config.servers.length > 0 && members.servers.length > 1 ? members : null;
}

/** A server line has no secure port, so a TLS-only ensemble must use one for all. Returns that. */
function requireSameSecurePort({ config, file }: LocalBoard, offer: Offer): number[] {
  const { clientPort, secureClientPort } = offer.settings;
  if (clientPort !== '0' || secureClientPort === undefined) return [];
  const port = Number(secureClientPort);
  if ([0, port].includes(config.secureClientPort)) return [port];
  throw new CommandError(
    `without a plain client port, all members need secureClientPort=${port}; set that in ${file}` +
      ', and on one machine give each server its own --address and secureClientPortAddress',
  );
}

/** Returns this server's line. */
async function install(
  board: LocalBoard,
  offer: Offer,
  address: ServerSpec,
  domain: string | undefined,
  isUnattended: boolean,
): Promise<ServerSpec> {
  const { sid, clusterKey, superLogin } = offer;
  const { settings } = board.read();
  const shared = adoptSharedKeys(offer.settings, settings, address.host);
  const { clientPort, clientPortAddress = settings.text('clientPortAddress') } = shared;
  const own =
    offer.servers.find((it) => it.sid === sid) ??
    withClientAddress({ ...address, sid }, Number(clientPort), clientPortAddress);
  // Ids from an earlier ensemble or attempt mean other boards now.
  const isNew = earlierId(board, address) !== sid;
  const { 'sasl.serverconfig': section = board.config.sasl.serverSection } = shared;
  const { files, values: paths } = planInheritedFiles(board, offer.files, section);
  const values = {
    ...(isNew && board.withoutKeysOfIds),
    ...withoutAccessKeys(),
    ...shared,
    ...paths,
    'picket.cluster.secondKeyFile': null,
  };
  const servers = offer.servers.includes(own) ? offer.servers : [...offer.servers, own];
  const installation = {
    sid,
    servers,
    values,
    files,
    domain,
    clusterKey,
    superLogin,
    isFounder: false,
    isUnattended,
  };
  board.install(installation, await board.prepare(installation));
  return own;
}

/** Returns false if the id belongs to another board. */
async function addObserver(ensemble: EnsembleAccess, own: ServerSpec): Promise<boolean> {
  const { current } = await ensemble.findLeader();
  const listed = findServer(current, own.sid);
  if (listed !== undefined) return isSameAddress(listed, own);
  for (const { members } of planChange(current, new Set(), {
    joining: { ...own, role: 'observer' },
  }))
    await ensemble.commit(members, current.configVersion);
  return true;
}

/** The leader's rule for standbys: volatile storage excludes a server, unless none has a disk. */
async function mayVote(board: LocalBoard, ensemble: EnsembleAccess): Promise<boolean> {
  if (!board.config.voters.isEligible) return false;
  const own = await queryOwnServer(board);
  if (!own?.boards.some((it) => it.sid === own.askedSid && it.volatileStorage)) return true;
  const { boards: view } = await queryEndpoint((await ensemble.findLeader()).leader);
  if (!view?.boards.some(hasDurableStorage)) return true;
  print('This server stays an observer, because a power loss erases its data.');
  return false;
}

/** Makes the second and the third board voters, with the steps of `picket members promote`. */
async function promote(ensemble: EnsembleAccess, own: ServerSpec, waitMs: number): Promise<void> {
  for (;;) {
    const { current, leader } = await ensemble.findLeader();
    const listed = findServer(current, own.sid);
    if (listed !== undefined && !isSameAddress(listed, own))
      throw new CommandError(
        `another board has taken the id ${own.sid}; ` +
          `run ${picket('leave --local')}, and join again`,
      );
    const isNeeded = sidsWithRole(current.servers, 'participant').length < VOTERS_MIN;
    if (listed?.role === 'participant' || (listed !== undefined && !isNeeded)) return;
    // The second board is briefly not a member: see planPromotion.
    const joining = { ...own, role: isNeeded ? 'participant' : 'observer' } as const;
    const { online } = await ensemble.survey(current, leader);
    const [step] = planChange(current, online, listed ? { promoted: own.sid } : { joining });
    if (step === undefined) return;
    await awaitCaughtUp(ensemble, listed ?? joining, false, waitMs);
    await awaitDialable(ensemble, own, waitMs);
    await ensemble.commit(step.members, current.configVersion);
  }
}

/** The id that this board's files already have for `address`, or null. */
export function earlierId(board: LocalBoard, address: ServerSpec): number | null {
  const { config, ownSid } = board.read();
  return config.servers.find((it) => it.sid === ownSid && isSameAddress(it, address))?.sid ?? null;
}

function existingData({ config, file }: LocalBoard): CommandError {
  const leave = boardCommand({ file }, 'leave --local');
  const remedy =
    config.servers.length === 0
      ? `Before you join again, stop this standalone server and set its data aside: ${leave}`
      : `To set it aside, ${leaveRemedy(file)}. Then join again`;
  return new CommandError(
    `${config.dataDir} has data already, and nothing was changed`,
    ExitCode.conflict,
    remedy,
  );
}
