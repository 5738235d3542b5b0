/** What the operator must do when `picket restore --manage-services` cannot go on by itself. */

import { formatHostPort } from '../../../client/session/connect-string.ts';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { boardCommand } from '../../../common/config/remedies.ts';
import type { CommandWords } from '../../../common/formats/command-text.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import { clientAddressOf } from '../../../core/zab/membership/client-address.ts';
import { parseVoterList, type VoterList } from '../../../core/zab/voter-list.ts';
import { hasData } from '../recover/decision.ts';
import type { KnownMembers, Responses, Survivor } from '../recover/survey.ts';
import { findRivals } from './restore-plan.ts';

export const REPEAT_SOURCE =
  'If no restore is running on the board with the backup, begin there, and paste what it prints';

export class RestoreAdvice {
  private readonly config: PeerConfig;
  private readonly known: KnownMembers;

  constructor(config: PeerConfig, known: KnownMembers) {
    this.config = config;
    this.known = known;
  }

  forSource(id: string, responses: Responses, hasOwnData: boolean): string[] {
    const { config, known } = this;
    const running = [...responses.survivors, ...responses.opaque].map(({ sid }) => sid);
    const present = [config.sid, ...running, ...responses.refusingSids];
    const isEnough = (list: VoterList) => parseVoterList(list)?.containsQuorum(new Set(present));
    if (known.lists.every(isEnough))
      return running.length > 0 ? [this.describeJoin(running, id, config.sid)] : [];
    const silent = known.servers.map(({ sid }) => sid).filter((it) => !present.includes(it));
    const first = 'run this before you repeat it';
    // A recovery needs data, whereas a standalone server can always be restored.
    const withoutData = {
      init: `${first}: ${boardCommand(config, 'leave --local')}`,
      manual: `remove their server lines from ${config.file} before you repeat it`,
      ansible: 'use the playbook restore once you have replaced them',
    }[config.installation];
    const canRecover = hasOwnData || responses.survivors.some(hasData);
    const remedy = canRecover ? `${first}: ${this.recoverCommand}` : withoutData;
    return [
      `There is no response from ${formatServers(silent)}. Check their power and the network.`,
      `If those boards are dead, end this command, and ${remedy}`,
    ];
  }

  forFollower(id: string, responses: Responses, ownIds: readonly string[]): string[] {
    const rival = findRivals(responses, ownIds).find((it) => it.ensembleId !== id);
    return rival
      ? [`Another restore has begun, so end this command. ${this.describeRival(rival)}`]
      : [`The other boards need this command too. ${REPEAT_SOURCE}.`];
  }

  /** `own` is undefined while this board's server does not respond. */
  forRestored(own: Survivor | undefined, awaited: readonly number[]): string[] {
    if (own === undefined || awaited.length === 0)
      return [`To find the cause, run: ${boardCommand(this.config, 'doctor')}`];
    const source = own.recovery?.founders[0] ?? own.sid;
    return [
      this.describeJoin(awaited, own.ensembleId, source),
      'If such a board is dead, repeat the restore on the board with the backup.',
      `If it has a new card, run on the board of server ${source}: ${this.recoverCommand}`,
    ];
  }

  describeRival({ ensembleId, sid }: Survivor): string {
    const command = boardCommand(this.config, this.joinWords(ensembleId, sid));
    return `To take the data of server ${sid}, run here: ${command}`;
  }

  /** For another board, whose zoo.cfg may have another path. */
  joinCommand(id: string | null, sid: number): string {
    const option = this.config.file === CONFIG_DEFAULT ? '' : ' --config FILE';
    return `sudo picket ${this.joinWords(id, sid)}${option}`;
  }

  /** A board that has lost its data may not find the source in its outdated zoo.cfg. */
  private joinWords(id: string | null, sid: number): CommandWords {
    const { installation, clientPort, secureClientPort } = this.config;
    const line = this.known.servers.find((it) => it.sid === sid);
    const address =
      line &&
      (clientPort === 0 ? { ...line, port: secureClientPort } : clientAddressOf(line, clientPort));
    const options = [
      `--manage-services --join ${id}`,
      ...(installation === 'init' && address
        ? [`--server ${shellQuote(formatHostPort(address))}`]
        : []),
      '--yes',
    ];
    return `restore ${options.join(' ')}`;
  }

  private get recoverCommand(): string {
    return boardCommand(this.config, 'recover --manage-services');
  }

  private describeJoin(sids: readonly number[], id: string | null, source: number): string {
    return `Run this on the board of ${formatServers(sids)}: ${this.joinCommand(id, source)}`;
  }
}
