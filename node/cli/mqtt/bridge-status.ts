/** The MQTT section of `picket status`, built from each server's bridge report. */
import { serversText } from '../../core/boards/domains.ts';
import type { BridgeReport } from '../../core/bridge-report.ts';
import type { StatusResponse } from '../status/query-server.ts';

export interface BridgeStatus extends BridgeReport {
  readonly sid: number;
}

type Bridges = readonly BridgeStatus[];

/** Empty when no server has a bridge. */
export function bridgesOf(
  answers: ReadonlyMap<number, StatusResponse>,
  leaderSid: number | null,
): { mqtt?: Bridges } {
  // Followers infer this from the cursor too, but later and without the cause.
  const isApacheLed = leaderSid !== null && isApache(answers.get(leaderSid));
  const paused = {
    state: 'paused',
    reason: `the leader, server ${leaderSid}, is an Apache ZooKeeper server, which has no bridge`,
  } as const;
  const mqtt: BridgeStatus[] = [];
  for (const [sid, answer] of answers) {
    const report = answer.kind === 'boards' ? answer.boards.mqtt : undefined;
    if (report === undefined) continue;
    mqtt.push({
      sid,
      ...report,
      ...(isApacheLed && report.state !== 'disconnected' ? paused : {}),
    });
  }
  return mqtt.length === 0 ? {} : { mqtt: mqtt.sort((a, b) => a.sid - b.sid) };
}

export function hasBridgeProblem(bridges: Bridges = []): boolean {
  return bridges.some(({ reason }) => reason !== '');
}

export function* bridgeNotes(
  bridges: Bridges | undefined,
  leaderSid: number | null,
): Generator<string> {
  const main = bridges?.find(({ sid }) => sid === leaderSid) ?? bridges?.[0];
  if (bridges === undefined || main === undefined) return;
  const lag = main.lag === null ? '' : `, lag ${main.lag} ${main.lag === 1 ? 'change' : 'changes'}`;
  yield `MQTT bridge on server ${main.sid}: ${main.state}${lag}.`;
  const sidsOf = new Map<string, number[]>();
  for (const { sid, reason } of bridges) {
    if (reason !== '') sidsOf.set(reason, [...(sidsOf.get(reason) ?? []), sid]);
  }
  for (const [reason, sids] of sidsOf) {
    yield `Warning: MQTT bridge on ${serversText(sids)}: ${reason}.`;
  }
}

/** Picket 0.1.0 responds like an Apache ZooKeeper server, except for its version string. */
function isApache(answer: StatusResponse | undefined): boolean {
  const [version = ''] = answer?.kind === 'plain' ? answer.lines : [];
  return version.startsWith('Zookeeper version') && !version.includes('picket');
}
