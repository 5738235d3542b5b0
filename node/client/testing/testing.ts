/** The entry point of `picket-zk/testing`: real servers and faults for an application's tests. */
import { ProcessEnsemble } from './ensemble.ts';
import type { EnsembleOptions, TestEnsemble } from './testing-api.ts';

export type * from './testing-api.ts';

/**
 * Starts server processes on free loopback ports, with their data in a temporary directory.
 * Resolves when all of them serve. They exit with this process, even if it is killed.
 */
export async function startEnsemble(options: EnsembleOptions = {}): Promise<TestEnsemble> {
  return await ProcessEnsemble.start(options);
}
