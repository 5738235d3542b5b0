/**
 * The `relapse` fault: the worst-case schedule for a voter that loses data. One follower is cut
 * off, so the leader commits with the second, which then restarts with an empty or older SD card.
 * As soon as it could vote, the leader is killed and the partition heals: two of three voters are
 * up, and neither has the acknowledged writes.
 */
import type { SimEnsemble } from './ensemble.ts';
import type { SimBoard } from './world/sim-board.ts';

/** The isolation lasts long enough for some writes to commit. */
const WRITES_MS = 400;
/** Heal late, so that the leader's in-flight messages do not arrive after it is killed. */
const HEAL_AFTER_MS = 50;

/** Returns a function that restarts the leader, or null unless three voters are healthy. */
export function injectRelapse(
  ensemble: SimEnsemble,
  voters: readonly SimBoard[],
  how: 'empty card' | 'earlier card',
): (() => void) | null {
  const { leader, network, time, log } = ensemble;
  const [victim, isolatedFollower, ...more] = voters.filter((board) => board !== leader);
  const isHealthy = voters.every(({ isServing, hasVote }) => isServing && hasVote);
  if (!isHealthy || !leader || !victim || !isolatedFollower || more.length > 0) return null;
  const setLinks = (action: 'cut' | 'heal'): void => {
    log.note(isolatedFollower.sid, action === 'cut' ? 'is cut off from the others' : 'is back');
    for (const { host } of [leader, victim]) {
      network[action](host, isolatedFollower.host);
      network[action](isolatedFollower.host, host);
    }
  };
  const killLeader = (): void => {
    // A kill, unlike a power cut, closes the connections, so the others notice immediately.
    leader.kill();
    time.at(time.nowMs + HEAL_AFTER_MS, () => setLinks('heal'));
  };
  const image = how === 'empty card' ? null : victim.drive.disk.durableView().clone();
  setLinks('cut');
  time.at(time.nowMs + WRITES_MS, () => {
    victim.cutPower();
    victim.replaceCard(image);
    victim.start();
    if (image === null) killLeader();
    else onLeaderInfo(victim, () => time.at(time.nowMs, killLeader));
  });
  return () => leader.start();
}

/**
 * Calls `callback` on the server's first LEADERINFO. A server with an older SD card can learn only
 * from its leader that it has lost data.
 */
function onLeaderInfo({ peer }: SimBoard, callback: () => void): void {
  if (peer === null) return;
  const { peer: zab } = peer;
  const step = zab.step.bind(zab);
  let hasFired = false;
  zab.step = (nowMs, input) => {
    const outputs = step(nowMs, input);
    if (!hasFired && input.type === 'message' && input.message.type === 'leaderInfo') {
      hasFired = true;
      callback();
    }
    return outputs;
  };
}
