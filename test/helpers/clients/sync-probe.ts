/** Sends syncs to real servers, and observes them while they wait. */
import assert from 'node:assert/strict';
import { decodePathReply } from '../../../node/common/jute/reply-decoder.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { SYNC_PROBE_PATH } from '../../../node/core/request/sync-probe.ts';
import { fourLetter, parseMntr } from '../admin/four-letter.ts';
import type { EnsembleServer } from '../servers/ensemble.ts';
import { until } from '../system/processes.ts';
import { WireClient } from './wire-client.ts';

/** Opens a session with the longest timeout that the server allows. */
export async function openSession({ clientPort }: EnsembleServer): Promise<WireClient> {
  const client = await WireClient.open(clientPort, 60_000);
  assert.ok(await client.handshake({ timeoutMs: 600_000 }));
  return client;
}

/** The path in the reply to a sync. */
export async function syncPath(client: WireClient, path = SYNC_PROBE_PATH): Promise<string> {
  const reply = await client.call(1, { type: OpCode.sync, path });
  assert.ok(reply !== null && reply.err === 0, 'the sync succeeds');
  return decodePathReply(reply.body);
}

export async function awaitPendingSyncs(leader: EnsembleServer, count: number): Promise<void> {
  await until(`${count} pending syncs`, 20_000, async () => {
    const metrics = parseMntr(await fourLetter(leader.clientPort, 'mntr'));
    return metrics.get('zk_pending_syncs') === String(count);
  });
}
