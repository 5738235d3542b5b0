/**
 * Searches for a seeded bug, seed by seed or with the bug's named test, and verifies that the
 * failure is caused by the bug.
 */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { WorkerPool } from '../campaign/pool.ts';
import { runToVerdict } from '../campaign/verdict.ts';
import { generatePlan, type Plan } from '../plan.ts';
import type { Bug } from './bug.ts';
import { makeMutant } from './mutant.ts';

const DURATION_MS = 20_000;

export interface BugDetection {
  /** Number of seeds needed; 0 if a test found it. */
  readonly seeds: number;
  readonly text: string;
}

/** Returns null if no seed up to the bug's limit finds it. */
export async function searchForBug(bug: Bug): Promise<BugDetection | null> {
  if (bug.test !== undefined) return await findByTest(bug, bug.test);
  const mutant = makeMutant(bug);
  const pool = new WorkerPool({ workers: 1, worker: mutant.worker, linesMax: 0 });
  let seed = 0;
  let detection: BugDetection | null = null;
  const next = (): Plan | null => {
    seed += 1;
    return detection !== null || seed > bug.seedsMax ? null : planFor(bug, seed);
  };
  try {
    await pool.run(next, (plan, { violation }) => {
      if (violation !== null) detection = { seeds: plan.seed, text: violation.text };
    });
  } finally {
    pool.close();
    mutant.remove();
  }
  if (detection !== null) await expectPassWithoutBug(bug, seed - 1);
  return detection;
}

/** The test must fail with the bug and pass without it. */
async function findByTest(bug: Bug, test: string): Promise<BugDetection | null> {
  const originalTest = fileURLToPath(new URL(`../../${test}.js`, import.meta.url));
  if (!(await passes(originalTest)))
    throw new Error(`${test} fails without the bug "${bug.name}", too`);
  const mutant = makeMutant(bug);
  try {
    return (await passes(mutant.testFile(test))) ? null : { seeds: 0, text: `${test} fails` };
  } finally {
    mutant.remove();
  }
}

function passes(file: string): Promise<boolean> {
  // Drop NODE_TEST_CONTEXT, or the child would report to the parent test run instead of failing.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const child = spawn(process.execPath, ['--test', file], { stdio: 'ignore', env });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code) => resolve(code === 0));
  });
}

function planFor(bug: Bug, seed: number): Plan {
  const plan = generatePlan(seed, DURATION_MS);
  return bug.narrow === undefined ? plan : bug.narrow(plan);
}

/** The same plan must pass without the bug. */
async function expectPassWithoutBug(bug: Bug, seed: number): Promise<void> {
  const { violation } = await runToVerdict(planFor(bug, seed), 0);
  if (violation !== null) {
    throw new Error(`seed ${seed} fails without the bug "${bug.name}", too: ${violation.text}`);
  }
}
