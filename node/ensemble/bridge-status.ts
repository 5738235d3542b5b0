/** The MQTT section of `picket status`, built from each server's bridge report. */
import { formatServers } from '../core/boards/domains.ts';
import { type BridgeReport, describeRetained } from '../core/bridge-report.ts';
import { type StatusResponse, srvrOf } from './query-server.ts';

export interface BridgeStatus extends BridgeReport {
  readonly sid: number;
}

type Bridges = readonly BridgeStatus[];

/** Empty when no server has a bridge. */
export function collectBridges(
  responses: ReadonlyMap<number, StatusResponse>,
  leaderSid: number | null,
): { mqtt?: Bridges } {
  // The bridge pauses under an Apache ZooKeeper leader. Detect that here, because followers notice
  // the pause late and do not know its cause.
  const leader = leaderSid === null ? undefined : responses.get(leaderSid);
  const hasApacheLeader = srvrOf(leader).software?.product === 'Apache ZooKeeper';
  const paused = {
    state: 'paused',
    reason: `the leader, server ${leaderSid}, is an Apache ZooKeeper server, which has no bridge`,
  } as const;
  const mqtt: BridgeStatus[] = [];
  for (const [sid, response] of responses) {
    const report = response.kind === 'boards' ? response.boards.mqtt : undefined;
    if (report === undefined) continue;
    const isPaused = hasApacheLeader && report.state !== 'disconnected';
    mqtt.push({ sid, ...report, ...(isPaused ? paused : {}) });
  }
  return mqtt.length === 0 ? {} : { mqtt: mqtt.sort((a, b) => a.sid - b.sid) };
}

export function hasBridgeProblem(bridges: Bridges = []): boolean {
  return bridges.some(({ reason, retained }) => reason !== '' || retained?.state === 'diverged');
}

export function* bridgeNotes(
  bridges: Bridges | undefined,
  leaderSid: number | null,
): Generator<string> {
  const main = bridges?.find(({ sid }) => sid === leaderSid) ?? bridges?.[0];
  if (bridges === undefined || main === undefined) return;
  const lag = main.lag === null ? '' : `, lag ${main.lag} ${main.lag === 1 ? 'change' : 'changes'}`;
  yield `MQTT bridge on server ${main.sid}: ${main.state}${lag}.`;
  const retained = describeRetained(main.retained);
  const prefix = main.retained?.state === 'diverged' ? 'Warning: ' : '';
  if (retained !== '') yield `${prefix}MQTT bridge on server ${main.sid}: ${retained}.`;
  const sidsByReason = new Map<string, number[]>();
  for (const { sid, reason } of bridges) {
    if (reason !== '') sidsByReason.set(reason, [...(sidsByReason.get(reason) ?? []), sid]);
  }
  for (const [reason, sids] of sidsByReason) {
    yield `Warning: MQTT bridge on ${formatServers(sids)}: ${reason}.`;
  }
}
