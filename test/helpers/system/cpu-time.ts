/** CPU time, for tests that limit a cost: unlike wall time, other processes do not affect it. */
import process from 'node:process';

/** CPU milliseconds used by this process so far. */
export function cpuTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
