/** The MQTT section of `picket status`, built from each server's bridge report. */

import { type BridgeReport, describeRetained } from '../../core/bridge-report.ts';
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

export function* bridgeNotes(
  bridges: Bridges | undefined,
  leaderSid: number | null,
): Generator<string> {
  const main = bridges?.find(({ sid }) => sid === leaderSid) ?? bridges?.[0];
  if (bridges === undefined || main === undefined) return;
  const lag = main.lag === null ? '' : `, lag ${main.lag} ${main.lag === 1 ? 'change' : 'changes'}`;
  yield `MQTT bridge on server ${main.sid}: ${main.state}${lag}.`;
  if (main.retained?.state === 'repairing')
    yield `MQTT bridge on server ${main.sid}: ${describeRetained(main.retained)}.`;
}
