/**
 * A program joins with the sid of a stopped server and then sends arbitrary messages. The leader
 * responds or disconnects it, and keeps serving clients.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../node/core/prng.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { NO_SESSION, SessionId } from '../../../node/core/session-id.ts';
import type { ZabMessage } from '../../../node/core/zab/messages.ts';
import { makeZxid } from '../../../node/core/zxid.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { awaitLeader, logsOf } from '../../helpers/servers/ensemble.ts';
import { Impostor } from '../../helpers/servers/impostor.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';

const IMPOSTORS = 20;
const MESSAGES = 100;

const OP_CODES = [...Object.values(OpCode), 99, 500, -3];

function randomMessage(prng: Prng): ZabMessage {
  const session = prng.oneIn(4) ? NO_SESSION : new SessionId(prng.next(), prng.next());
  const body = prng.bytes(prng.below(60));
  switch (prng.below(8)) {
    case 0:
      return { type: 'ack', zxid: makeZxid(prng.below(3), prng.below(50)) };
    case 1:
      return { type: 'ping', zxid: 0, sessions: [{ session, timeoutMs: prng.next() | 0 }] };
    case 2:
      return { type: 'revalidate', session, timeoutMs: prng.next() | 0 };
    case 3:
      return prng.pick<ZabMessage>([
        { type: 'renew', session, id: prng.next() | 0 },
        { type: 'progress', storedPercent: prng.below(101) },
      ]);
    default:
      return {
        type: 'request',
        session,
        cxid: prng.next() | 0,
        opCode: prng.pick(OP_CODES),
        body,
        ids: [{ scheme: prng.pick(['world', 'ip', 'digest', '']), id: 'anyone' }],
      };
  }
}

test('the leader survives a learner that sends garbage after its handshake', async (context) => {
  const ensemble = await PicketEnsemble.start(3, { config: STABLE_LEADER });
  context.after(() => ensemble.stop());
  const leader = await awaitLeader(ensemble);
  const [stoppedSid = 0, runningSid = 0] = [1, 2, 3].filter((sid) => sid !== leader);
  const client = await connectClient(ensemble, [runningSid]);
  await client.create('/kept', '');
  await ensemble.kill(stoppedSid);
  let joinCount = 0;
  for (let seed = 1; seed <= IMPOSTORS; seed += 1) {
    const prng = new Prng(seed);
    const impostor = new Impostor(stoppedSid, ensemble.server(leader));
    // Zxids before, within and far beyond the history, to get a DIFF, a TRUNC or a SNAP.
    const lastZxid = prng.pick([0, makeZxid(1, 1), makeZxid(1, 1000), makeZxid(900, 3), -1]);
    if (await impostor.join(stoppedSid, lastZxid)) joinCount += 1;
    for (let i = 0; i < MESSAGES && !impostor.isDown; i += 1) impostor.send(randomMessage(prng));
    await client.setData('/kept', `seed ${seed}`);
    await impostor.close();
    assert.equal(await ensemble.mode(leader), 'leader', logsOf(ensemble));
  }
  assert.ok(joinCount > IMPOSTORS / 2, `${joinCount} were accepted`);
  await ensemble.restart(stoppedSid);
  await client.close();
  const tree = await assertEqualTrees(ensemble);
  assert.equal(String(tree.get('/kept')?.data), `seed ${IMPOSTORS}`);
  for (const { sid } of ensemble.servers) {
    const errors = ensemble.log(sid, 100_000).match(/.*"level":"error".*/g) ?? [];
    // Expect one error: the impostors used this sid to acknowledge transactions that the real
    // server never had, so it appears to have lost them.
    const others = errors.filter(
      (line) => sid !== stoppedSid || !/lost acknowledged data/.test(line),
    );
    assert.deepEqual(others, [], logsOf(ensemble));
  }
});
