/** Time for tests that bound what something costs: other processes take none of it. */
import process from 'node:process';

/** Milliseconds of processor time that this process has taken so far. */
export function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
