/** Bugs that an application sees through the library. */
import {
  type Episode,
  generateApplicationPlan,
  generateHealthPlan,
} from '../applications/plans.ts';
import type { Bug } from './bug.ts';

const SCRIPTED = { test: 'sim/applications/sessions.slow', seedsMax: 0 };
const WITH_HEALTH: Pick<Bug, 'narrow' | 'seedsMax'> = {
  narrow: ({ seed }) => generateHealthPlan(seed, 15_000, 'only'),
  seedsMax: 30,
};
const NO_REPLAY = { file: 'client/session/zookeeper-session', from: 'this.keepWrites();', to: ';' };

export function inEpisode(episode: Episode, seedsMax: number): Pick<Bug, 'narrow' | 'seedsMax'> {
  return { narrow: ({ seed }) => generateApplicationPlan(seed, 15_000, episode), seedsMax };
}

export const APPLICATION_BUGS: readonly Bug[] = [
  {
    name: 'abandoned-connection-stays-open',
    description: 'a request that arrives late takes effect after newer ones, under the next leader',
    file: 'server/sessions/client-service',
    from: 'isSinceHandshake && client.connect === null',
    to: 'false',
    ...inEpisode('lateRequests', 30),
  },
  {
    name: 'results-before-a-restart-assumed',
    description: 'a restarted server reports a write as not applied, because it lacks the result',
    file: 'server/sessions/recent-results',
    from: 'this.floorZxid <= sinceZxid',
    to: 'true',
    ...inEpisode('secondFailure', 20),
  },
  {
    name: 'results-in-a-snapshot-assumed',
    description: 'a server reports a write as not applied, because it came in a snapshot',
    file: 'server/runtime/peer-runtime',
    from: 'this.clients.results.skipTo(this.replica.tree.lastZxid);',
    to: '',
    test: 'sim/applications/interrupted-writes.slow',
    seedsMax: 0,
  },
  {
    name: 'interrupted-writes-stay-unknown',
    description: 'the client does not ask what became of its writes',
    ...NO_REPLAY,
    ...inEpisode('deadServer', 10),
  },
  {
    name: 'sync-taken-for-a-fence',
    description: 'the library concludes without a write that a create never happened',
    file: 'client/library/create',
    from: 'session.lease.fence()',
    to: 'session.lease.probe()',
    extraPatch: NO_REPLAY,
    ...SCRIPTED,
  },
  {
    name: 'resumed-session-outlasts-its-timeout',
    description: 'a holder relies on a longer timeout than the next leader grants',
    file: 'server/sessions/handshake',
    from: 'storedMs !== undefined',
    to: 'false',
    extraPatch: {
      file: 'client/session/server-connection',
      from: 'Math.min(response.timeoutMs, this.sessionTimeoutMsMax)',
      to: 'response.timeoutMs',
    },
    ...inEpisode('settings', 20),
  },
  {
    name: 'suspension-extends-a-lease',
    description: 'a holder still trusts its lock after its machine was suspended',
    file: 'client/library/lease',
    from: 'this.deductSuspension();',
    to: '',
    ...inEpisode('absence', 20),
  },
  {
    name: 'zxid-identifies-a-value',
    description: 'a watch misses the new value of a wiped server',
    file: 'client/library/records',
    from: 'isSameStat && Buffer.compare(a.data, b.data) === 0',
    to: 'a.stat.mzxid === b.stat.mzxid',
    ...SCRIPTED,
  },
  {
    name: 'sent-write-reported-not-done',
    description: 'a write that times out is reported as not done',
    file: 'client/library/request-queue',
    from: "isSent && !isRepeatable ? 'unknown' : 'not-done'",
    to: "'not-done'",
    ...inEpisode('deadServer', 10),
  },
  {
    name: 'watches-end-with-their-session',
    description: 'watches, caches and registrations are not restored in a new session',
    file: 'client/library/watches',
    from: 'void this.resync()',
    to: 'undefined',
    ...inEpisode('absence', 10),
  },
  {
    name: 'impatient-contender-stays',
    description: 'a contender that has given up blocks the lock',
    file: 'client/library/recipes/locks',
    from: 'candidate = lock;',
    to: '',
    ...inEpisode('deadServer', 10),
  },
  {
    name: 'unhealthy-contenders-all-stand-back',
    description: 'an election has no leader while every contender is unhealthy',
    file: 'client/library/recipes/election',
    from: 'problem && (await this.findSuccessor(own, deadline))',
    to: 'problem',
    ...WITH_HEALTH,
  },
  {
    name: 'step-down-releases-early',
    description: 'the next leader starts while the one that steps down is still working',
    file: 'client/library/recipes/election',
    from: 'this.stop();\n    own.stepDown(',
    to: 'void own.release();\n    own.stepDown(',
    test: 'sim/applications/election-health.slow',
    seedsMax: 0,
  },
];
