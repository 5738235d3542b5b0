/**
 * Keeps a member's new card from serving alone. The ensemble's clients still have its address, and
 * would get the same locks from both.
 */
import { formatHostPort } from '../../../client/session/connect-string.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { boardCommand, playbookCommand } from '../../../common/config/remedies.ts';
import { helpCommand, picket } from '../../../common/formats/command-text.ts';
import { clientAddressOf, isAnyAddress } from '../../../core/zab/membership/client-address.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { queryEndpoint } from '../../../server/ensemble/member-queries.ts';
import { systemResolver } from '../../../server/net/names.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { journalDirectoryOf, snapshotDirectoryOf } from '../../../storage/log/layout.ts';
import { listDataFiles } from '../../../storage/offline/set-aside.ts';
import { readLocalState } from '../../../storage/offline/start-prediction.ts';
import { CommandError } from '../command/command-error.ts';
import type { LocalServer } from './local-server.ts';

type Member = Parameters<typeof clientAddressOf>[0];

export function wasNeverSetUp({ config, isRunning }: LocalServer): boolean {
  const files = [journalDirectoryOf(config), snapshotDirectoryOf(config)].flatMap(listDataFiles);
  return config.servers.length === 0 && !config.hasLeft && !isRunning && files.length === 0;
}

/** A new card cannot tell how its ensemble was installed. */
export function describeReplacement(config: PeerConfig): string[] {
  const join = boardCommand(config, 'join --replace HOST');
  const site = playbookCommand('site');
  if (config.installation === 'ansible')
    return [`To make it a member, list all boards in the inventory, and run: ${site}`];
  return [
    `To replace a member, run sudo picket invite on another one, and here: ${join}`,
    `If Ansible manages the ensemble, run instead: ${site}`,
    `After a manual setup, see ${helpCommand('operate/recovery#replacing-a-disk')}.`,
  ];
}

/** For a server that would serve a backup alone. `inBackup` are the backup's members. */
export async function refuseMemberAddress(
  config: PeerConfig,
  inBackup: readonly ServerSpec[],
  backupId: string | null = null,
): Promise<void> {
  const listsThisServer = async (members: readonly Member[]): Promise<boolean> =>
    (await Promise.all(members.map((it) => leadsHere(config, it)))).includes(true);
  const check = async (member: ServerSpec): Promise<void> => {
    if (await leadsHere(config, member)) return;
    const address = clientAddressOf(member, config.clientPort);
    const { mode, boards: view } = await queryEndpoint(address);
    if (mode === undefined) {
      if (!view?.hasVote || !(await listsThisServer(view.boards))) return;
      // Its quorum may be only a power switch away, unless it needs this board.
      const voters = view.boards.filter(({ isObserver }) => !isObserver);
      if (voters.length < 3 && (await listsThisServer(voters))) return;
      throw new CommandError(
        `this server would serve alone at a member's address, but ${formatHostPort(address)} ` +
          "still has the ensemble's data, and waits for a quorum. Nothing was changed",
        ExitCode.rejected,
        'To abandon that data, stop the other servers for good. To keep it, follow the advice ' +
          `of: ${picket('status --server')} ${formatHostPort(address)}`,
      );
    }
    // Boards may have joined or left since the backup, so the current list counts.
    const isAlone = mode === 'standalone';
    const isMember = !isAlone && (await listsThisServer(view?.boards ?? inBackup));
    // A board that was restored before this one has forgotten the others, but clients have not.
    const isSuccessor = isAlone || (backupId !== null && view?.ensembleId !== backupId);
    if (!isMember && !(isSuccessor && (await listsThisServer(inBackup)))) return;
    const invite = `sudo picket ${isAlone ? 'init' : 'invite'} on ${address.host}`;
    const leave = `First set this board's data aside: ${boardCommand(config, 'leave --local')}`;
    const joinOrUndo = [
      `To keep that server's data, run ${invite}, and here what it prints.`,
      'If it was set up by mistake, run sudo picket leave --local there, and repeat this command.',
    ];
    const lines = [
      `this server would serve alone at a member's address while ${formatHostPort(address)} ` +
        'serves too, so two clients could hold one lock. Nothing was changed.',
      ...(readLocalState(config).hasVote && config.installation !== 'ansible' ? [leave] : []),
      ...(isMember ? describeReplacement(config) : joinOrUndo),
      'To inspect the backup, use a zoo.cfg with another clientPort.',
    ];
    throw CommandError.multiline(lines.join('\n'), ExitCode.rejected);
  };
  if (config.clientPort > 0) await Promise.all(inBackup.map(check));
}

/** Whether the clients of `member` would reach the server of `config`. */
async function leadsHere(config: PeerConfig, member: Member): Promise<boolean> {
  const { clientPort, clientPortAddress = '0.0.0.0' } = config;
  const { host, port } = clientAddressOf(member, clientPort);
  if (port !== clientPort) return false;
  const lookUp = (name: string) => systemResolver.lookUp(name).catch((): string[] => []);
  const addresses = await lookUp(host);
  if (isAnyAddress(clientPortAddress))
    return (await Promise.all(addresses.map(systemResolver.isOwn))).includes(true);
  return (await lookUp(clientPortAddress)).some((it) => addresses.includes(it));
}
