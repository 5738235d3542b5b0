/** What `--short` omits, so that CI takes less than 45 minutes on two slow cores. */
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
  // Shorter tests of the same subjects remain.
  'integration/cli/full-tree.slow.ts',
  'integration/lab/course.slow.ts',
  'integration/lab/privileged.interop.ts',
  'integration/lab/self-care.slow.ts',
  'integration/membership/second-ensemble.slow.ts',
  'integration/packaging/zkserver-script.slow.ts',
  'integration/replication/failover-risks.interop.ts',
  'integration/security/key-rotation.slow.ts',
  'integration/storage/scrub.slow.ts',
  'interop/clients/kills.interop.ts',
  'sim/divergence.slow.ts',
  'sim/failing-boards.slow.ts',
  'sim/self-care.slow.ts',
  'sim/slow-conditions.slow.ts',
  'unit/core/request/quota-costs.slow.ts',
  'unit/core/tree/watch-costs.slow.ts',
];
