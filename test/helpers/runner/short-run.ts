/** What `--short` omits, so that CI takes less than 55 minutes on two slow cores. */
import process from 'node:process';

const { PICKET_TEST_SHORT } = process.env;

/** Test files use this to omit their longest cases, and repeats on other servers or releases. */
export const isShortRun = PICKET_TEST_SHORT === '1';

export const OMITTED_FILES: readonly string[] = [
  // This checks the checkers.
  'differential/planted.slow.ts',
  // These repeat the library's tests on ZooKeeper.
  'integration/library/api.interop.ts',
  'integration/library/faults.interop.ts',
  // These are long, and other tests of the same parts remain.
  'integration/boards/sensor-loop.slow.ts',
  'integration/cli/config-alone.slow.ts',
  'integration/cli/config.slow.ts',
  'integration/cli/full-tree.slow.ts',
  'integration/cli/long-lists.slow.ts',
  'integration/cli/managed-restore.slow.ts',
  'integration/cli/new-card.slow.ts',
  'integration/cli/restart-encodings.slow.ts',
  'integration/cli/script-once-per.slow.ts',
  'integration/http/web-ui-interruptions.interop.ts',
  'integration/lab/command.slow.ts',
  'integration/lab/course.slow.ts',
  'integration/lab/privileged.interop.ts',
  'integration/lab/process-boards.slow.ts',
  'integration/lab/pull-any-plug.slow.ts',
  'integration/lab/real-boards.slow.ts',
  'integration/lab/self-care.slow.ts',
  'integration/membership/foreign-data.slow.ts',
  'integration/membership/former-member.slow.ts',
  'integration/membership/init-choices.slow.ts',
  'integration/membership/moved-boards.slow.ts',
  'integration/membership/reconfiguration-followers.slow.ts',
  'integration/membership/second-ensemble.slow.ts',
  'integration/membership/unattended.slow.ts',
  'integration/mqtt/python-mirror.interop.ts',
  'integration/names/unplugged-boards.interop.ts',
  'integration/names/wrong-address.interop.ts',
  'integration/operator/operator.slow.ts',
  'integration/packaging/inner-loop.slow.ts',
  'integration/packaging/unbuilt.slow.ts',
  'integration/packaging/zkserver-script.slow.ts',
  'integration/replication/failover-risks.interop.ts',
  'integration/security/key-rotation.slow.ts',
  'integration/server/old-age.slow.ts',
  'integration/sessions/throttles.slow.ts',
  'integration/storage/daily-backups.slow.ts',
  'integration/storage/restore-safety.slow.ts',
  'integration/storage/revert-random.slow.ts',
  'integration/storage/scrub.slow.ts',
  'interop/clients/kills.interop.ts',
  'interop/zookeeper/local-sessions.interop.ts',
  'sim/divergence.slow.ts',
  'sim/failing-boards.slow.ts',
  'sim/past-failures.slow.ts',
  'sim/seeds.slow.ts',
  'sim/self-care.slow.ts',
  'sim/slow-conditions.slow.ts',
  'sim/undialable.slow.ts',
  'unit/core/request/quota-costs.slow.ts',
  'unit/core/tree/watch-costs.slow.ts',
  'unit/runner.slow.ts',
  'unit/server/runtime/known-damage.slow.ts',
  'unit/sim/bit-rot.slow.ts',
];
