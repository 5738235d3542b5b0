/**
 * Cuts the power of real boards with relays. The lab runs on one of the boards and sends commands
 * to its host agent. It never overrides the host agent's refusal to break the quorum.
 */
import path from 'node:path';
import { ConfigError } from '../../../../common/config/config-error.ts';
import { buildQuorumVerifier } from '../../../../common/config/config-text.ts';
import { loadConfigFile } from '../../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../../common/config/peer-config.ts';
import { fieldOf, itemsOf } from '../../../../common/formats/json.ts';
import { type Board, BoardsError, type FaultSupport, type SwitchTimes } from '../boards.ts';
import type { GuardedRun } from '../cleanup/guarded-run.ts';
import type { InspectedBoard } from './inspection.ts';
import { removeMarker, writeMarker } from './off-markers.ts';
import { type Launch, type PowerResult, runPicketPower } from './picket-power.ts';
import type { Outage, Switcher } from './switcher.ts';

const MANUAL_REMEDY = 'omit --power to run it by hand';

export class RelaySwitcher implements Switcher {
  private readonly run: GuardedRun;
  private readonly config: PeerConfig;
  /** The sids whose relay is reachable from a host agent. */
  private readonly wiredSids = new Set<unknown>();

  static async open(
    file: string,
    boards: readonly InspectedBoard[],
    run: GuardedRun,
  ): Promise<RelaySwitcher> {
    const relays = new RelaySwitcher(run, loadRelayConfig(file, boards));
    for (const state of itemsOf(fieldOf((await relays.powerCommand('status')).json, 'boards'))) {
      if (fieldOf(state, 'problem') === '') relays.wiredSids.add(fieldOf(state, 'sid'));
    }
    return relays;
  }

  private constructor(run: GuardedRun, config: PeerConfig) {
    this.run = run;
    this.config = config;
  }

  support(kind: Outage, sids: readonly number[], down: ReadonlySet<number>): FaultSupport {
    if (kind !== 'power')
      return { level: 'none', reason: `a relay can only cut the power: ${MANUAL_REMEDY}` };
    const reason = this.refusalReason(sids, down);
    if (reason !== undefined) return { level: 'none', reason };
    if (sids.length <= 1) return { level: 'full' };
    return { level: 'partial', reason: 'picket power switches the boards one at a time' };
  }

  async takeDown(_kind: Outage, boards: readonly Board[]): Promise<SwitchTimes> {
    const timesMs = new Map<number, number>();
    for (const { sid } of boards) {
      writeMarker(this.run.dir, 'relay', sid, this.config.file);
      timesMs.set(sid, (await this.powerCommand('off', `${sid}`, '--now')).switchedMs);
    }
    return timesMs;
  }

  async restore(_kind: Outage, boards: readonly Board[]): Promise<SwitchTimes> {
    const timesMs = new Map<number, number>();
    for (const { sid } of boards) {
      timesMs.set(sid, (await this.powerCommand('on', `${sid}`)).switchedMs);
      removeMarker(this.run.dir, 'relay', sid);
    }
    return timesMs;
  }

  private refusalReason(sids: readonly number[], down: ReadonlySet<number>): string | undefined {
    const { sid: localBoard, servers } = this.config;
    const remainingSids = servers
      .map(({ sid }) => sid)
      .filter((it) => !sids.includes(it) && !down.has(it));
    if (!buildQuorumVerifier(this.config).containsQuorum(new Set(remainingSids))) {
      return `picket power refuses to break the quorum: ${MANUAL_REMEDY}`;
    }
    if (sids.includes(localBoard))
      return `the lab itself runs on board ${localBoard}: start it on another board`;
    const unwiredSid = sids.find((sid) => !this.wiredSids.has(sid));
    if (unwiredSid === undefined) return undefined;
    return `no host agent can reach a relay for board ${unwiredSid}: see picket power status`;
  }

  private async powerCommand(...args: readonly string[]): Promise<PowerResult> {
    const launch: Launch = (command) => this.run.spawn(command, ['ignore', 'pipe', 'pipe']);
    const result = await runPicketPower(launch, this.config.file, ...args);
    if (result.problem === undefined) return result;
    throw new BoardsError(`picket power ${args.join(' ')} failed: ${result.problem}`);
  }
}

/** Checks that the relay configuration belongs to the ensemble that was inspected. */
function loadRelayConfig(file: string, boards: readonly InspectedBoard[]): PeerConfig {
  let config: PeerConfig;
  try {
    config = loadConfigFile(path.resolve(file)).config;
  } catch (error) {
    throw error instanceof ConfigError ? new BoardsError(error.message) : error;
  }
  const { servers } = config;
  const localBoard = boards.find(({ sid }) => sid === config.sid);
  const isSame =
    localBoard?.members.size === servers.length &&
    [config.clientPort, config.secureClientPort].includes(localBoard.client.port) &&
    servers.every(({ sid, host }) => localBoard.members.get(sid) === host);
  if (isSame) return config;
  const remedy = 'run the lab on one of the specified boards, with its zoo.cfg';
  throw new BoardsError(`${file} belongs to a different ensemble: ${remedy}`);
}
