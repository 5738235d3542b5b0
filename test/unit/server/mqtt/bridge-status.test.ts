/** The bridge state in `picket status` when the leader supports only `srvr`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectBridges } from '../../../../node/server/ensemble/bridge-status.ts';
import type { StatusResponse } from '../../../../node/server/ensemble/query-server.ts';
import { brds, ensemble } from '../../../helpers/boards/board-views.ts';

function bridgeStateWithLeader(version: string): string | undefined {
  const mqtt = { state: 'standby', reason: '', lag: 0, resyncs: 0 } as const;
  const responses = new Map<number, StatusResponse>([
    [1, { kind: 'boards', boards: brds(ensemble(), { mqtt }) }],
    [2, { kind: 'srvr', lines: [`Zookeeper version: ${version}`, 'Mode: leader'] }],
  ]);
  return collectBridges(responses, 2).mqtt?.[0]?.state;
}

test('a ZooKeeper leader pauses the bridge, and a Picket leader does not', () => {
  assert.equal(bridgeStateWithLeader('3.8.0-2, built on 2023-02-09'), 'paused');
  assert.equal(bridgeStateWithLeader('3.9.5-picket-0.8.0, built on 2026-01-01'), 'standby');
});
