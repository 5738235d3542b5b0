/** `picket invite`: hands the settings and secrets of this ensemble to joining boards, in turn. */

import net from 'node:net';
import path from 'node:path';
import process from 'node:process';
import { formatHostPort } from '../../../client/session/connect-string.ts';
import { boardCommand } from '../../../common/config/remedies.ts';
import { picket } from '../../../common/formats/command-text.ts';
import type { JsonObject } from '../../../common/formats/json.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { formatAge } from '../../../core/boards/board-format.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { errorMessage } from '../../../core/system-error.ts';
import { isLoopbackHost } from '../../../core/zab/membership/client-address.ts';
import { findServer } from '../../../core/zab/membership/configuration.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { listenHostOf, listInvitationAddresses } from '../../management/board/addresses.ts';
import type { LocalBoard } from '../../management/board/local-board.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { poll } from '../../management/command/poll.ts';
import { notify, print } from '../../management/command/report.ts';
import {
  accessEnsemble,
  queryOwnServer,
  summarize,
} from '../../management/members/ensemble-state.ts';
import { makeOffer, readSecrets, requireServer, type Secrets, updateMembers } from './admission.ts';
import { type Channel, listen } from './invitation.ts';
import { readChosenSecret } from './invitation-argument.ts';
import {
  HANDSHAKE_TIMEOUT_MS,
  INVITATION_PORT,
  MESSAGE_BYTES_MAX,
  STEP_TIMEOUT_MS,
} from './limits.ts';
import { decodeRequest, type Offer } from './messages.ts';
import { runSetup } from './setup-run.ts';
import { reportOnce } from './unattended.ts';

export interface InviteOptions {
  readonly config: string;
  readonly port: number;
  /** In milliseconds. */
  readonly for: number;
  readonly secretFile?: string;
}

export interface Invitation {
  /** That of `secretFile`. */
  readonly secret: string | undefined;
  /** They follow the invitation, because scripts take the first `picket join` in the output. */
  readonly notes?: readonly string[];
  /** For `init --unattended`: the invitation ends once this many boards have joined. */
  readonly boards?: number;
}

const OUTDATED = 'has ended, because this board has left or has other secrets now';
const INTERRUPTED = 'has ended';
const COMPLETE = 'has ended, because all boards have joined';
const STOP_SIGNALS = ['SIGINT', 'SIGTERM'];

export function runInvite(options: InviteOptions): Promise<number> {
  const { config, secretFile } = options;
  return runSetup('invite', config, (board) =>
    invite(board, options, {
      secret: secretFile === undefined ? undefined : readChosenSecret(secretFile),
    }),
  );
}

export async function invite(
  board: LocalBoard,
  options: InviteOptions,
  { secret, notes = [], boards }: Invitation,
): Promise<void> {
  const { port, for: validMs } = options;
  const secrets = readSecrets(board);
  // The secret must not outlive a key rotation, or lead into this board's next ensemble.
  const isOutdated = (): boolean =>
    !attempt(
      () => board.clusterKey === secrets.clusterKey && board.superLogin === secrets.superLogin,
    );
  await requireServer(board);
  const report =
    boards === undefined
      ? (error: unknown): void => notify(board.command, errorMessage(error))
      : reportOnce(board);
  // Without a quorum, the invitation still runs, to give the joining board the remedy.
  await updateMembers(board).catch(report);
  const { config } = board;
  const { host = '' } = findServer(config, config.sid) ?? {};
  const otherHosts = config.servers.flatMap((it) => (it.sid === config.sid ? [] : it.host));
  const addresses = await listInvitationAddresses(host, otherHosts);
  let end = (_reason: string): void => undefined;
  const ended = new Promise<string>((done) => {
    end = done;
  });
  let queue = Promise.resolve();
  const joined = new Set<number>();
  const listener = await listen(
    { host: listenHostOf(host), port },
    {
      onChannel: (channel) => {
        if (isOutdated()) return end(OUTDATED);
        queue = queue.then(() =>
          admit(board, secrets, channel, joined)
            .catch(report)
            .finally(() => channel.close()),
        );
      },
      onRefused: report,
      onTooManyFailures: () => end('has ended after too many wrong secrets'),
    },
    secret,
  );
  const timer = setTimeout(end, validMs, 'has expired');
  const stop = (): void => end(INTERRUPTED);
  for (const signal of STOP_SIGNALS) process.once(signal, stop);
  let hasEnded = false;
  if (boards === undefined) {
    print(...describeInvitation(board, options, addresses, listener.secret), ...notes);
  } else {
    print(`Admitting the other boards, for up to ${formatAge(validMs)}.`);
    const isComplete = async (): Promise<boolean> => {
      const joins = queue;
      await joins;
      return hasEnded || ((await countJoined(board, joined)) >= boards && joins === queue);
    };
    poll(Infinity, isComplete).then(() => end(COMPLETE), report);
  }
  const reason = await ended;
  hasEnded = true;
  listener.close();
  clearTimeout(timer);
  for (const signal of STOP_SIGNALS) process.off(signal, stop);
  await queue;
  // Boards may still be waiting for this port and secret.
  const portOption = port === INVITATION_PORT || secret === undefined ? '' : ` --port ${port}`;
  const again = boardCommand(board, 'invite') + portOption + secretOption(options);
  if (boards !== undefined) finishUnattended(board, reason, `${joined.size} of ${boards}`, again);
  print(`The invitation ${reason}. To add more boards, run: ${again}`);
  if (isOutdated()) return;
  await updateMembers(board);
  print(...(await summarize(board, await accessEnsemble(board))));
}

function describeInvitation(
  board: LocalBoard,
  options: InviteOptions,
  hosts: readonly string[],
  secret: string,
): string[] {
  const [address, ...alternatives] = hosts.map((it) => formatAddress(it, options.port));
  const [host = ''] = hosts;
  const ports = isLoopbackHost(host) ? ` --address ${host}:PORT:PORT` : '';
  const command = picket(`join ${address}${secretOption(options)}`, false);
  // Every shell has `echo` built in, so the secret is in no process's arguments.
  const pipe = options.secretFile === undefined ? `echo ${secret} | ` : '';
  return [
    `On each other board, within ${formatAge(options.for)}:`,
    board.server.unit ? `  ${pipe}sudo ${command}` : `  ${pipe}${command} --config FILE${ports}`,
    ...(alternatives.length > 0
      ? [`On a board that cannot reach ${address}, replace it with ${alternatives.join(' or ')}.`]
      : []),
    'Anyone with this secret can take over the ensemble, and get all user and broker passwords.',
    'Press Ctrl-C when all boards have joined.',
  ];
}

function secretOption({ secretFile }: InviteOptions): string {
  return secretFile === undefined ? '' : ` --secret-file ${shellQuote(path.resolve(secretFile))}`;
}

/**
 * Adds the boards that have joined in an earlier run, or without the invitation. Beside a single
 * voter, an observer still needs the invitation: its promotion briefly removes it.
 */
async function countJoined(board: LocalBoard, joined: Set<number>): Promise<number> {
  const members = (await queryOwnServer(board))?.boards ?? [];
  const voters = members.filter(({ isObserver }) => !isObserver).length;
  for (const { sid, role, isObserver } of members)
    if (!isObserver || (voters > 1 && isServingRole(role))) joined.add(sid);
  return members.filter(({ sid }) => joined.has(sid)).length;
}

/** Only an interrupted invitation opens again, or each boot would open one for a missing board. */
function finishUnattended(board: LocalBoard, reason: string, count: string, again: string): void {
  if (reason !== INTERRUPTED) board.finish();
  if (reason === COMPLETE) return;
  throw new CommandError(
    `the invitation ${reason}, with ${count} boards in the ensemble`,
    ExitCode.unreachable,
    reason === INTERRUPTED
      ? 'To finish the setup, repeat this command'
      : `To add the others, run: ${again}`,
  );
}

async function admit(
  board: LocalBoard,
  secrets: Secrets,
  channel: Channel,
  joined: Set<number>,
): Promise<void> {
  const message = await channel.receive(HANDSHAKE_TIMEOUT_MS);
  const { isMember } = message ?? {};
  if (message === null || isMember === true) return;
  const { host, sid, wasServing } = await respond(board, secrets, channel, message);
  print(`${host} (${channel.remoteAddress}) has received the secrets.`);
  for (const expected of ['added', 'joined']) {
    const { step } = (await channel.receive(STEP_TIMEOUT_MS)) ?? {};
    if (step !== expected) return print(`${host} has not finished joining; see its output.`);
    await updateMembers(board);
  }
  joined.add(sid);
  print(`${host} ${wasServing ? 'was already serving' : 'has joined'} as server ${sid}.`);
}

async function respond(
  board: LocalBoard,
  secrets: Secrets,
  channel: Channel,
  message: JsonObject,
): Promise<{ host: string; sid: number; wasServing: boolean }> {
  try {
    const request = decodeRequest(message);
    const offer: Offer = { ...(await makeOffer(board, request)), ...secrets };
    if (Buffer.byteLength(JSON.stringify(offer)) > MESSAGE_BYTES_MAX)
      throw new CommandError(
        `the settings and users exceed ${MESSAGE_BYTES_MAX / 1024} KiB; remove unused users`,
        ExitCode.rejected,
      );
    channel.send(offer);
    const { sid, onlineSids } = offer;
    return { host: request.server.host, sid, wasServing: onlineSids.includes(sid) };
  } catch (error) {
    channel.refuse(error);
    throw new CommandError(`refused ${channel.remoteAddress}: ${errorMessage(error)}`);
  }
}

function formatAddress(host: string, port: number): string {
  return port === INVITATION_PORT && !net.isIPv6(host) ? host : formatHostPort({ host, port });
}
