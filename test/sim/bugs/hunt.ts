/**
 * Searches for a seeded bug, seed by seed or with the bug's named test, and verifies that the
 * failure is caused by the bug.
 */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { recall, remember } from '../../helpers/runner/earlier-runs.ts';
import { WorkerPool } from '../campaign/pool.ts';
import { runToVerdict } from '../campaign/verdict.ts';
import { generatePlan, type Plan } from '../plan.ts';
import type { Bug } from './bug.ts';
import { makeMutant } from './mutant.ts';

const DURATION_MS = 20_000;

/** Whether each test passes without any bug. Many bugs name the same test. */
const controls = new Map<string, Promise<boolean>>();
/** The plans that pass without any bug, as JSON. One plan often finds many bugs. */
const passedPlans = new Set<string>();

export interface BugDetection {
  /** 0 if a test found it. */
  readonly seed: number;
  readonly text: string;
}

/** Returns null if no seed up to the bug's limit finds it. The last to find it is tried first. */
export async function searchForBug(bug: Bug): Promise<BugDetection | null> {
  if (bug.test !== undefined) return await findByTest(bug, bug.test);
  const mutant = makeMutant(bug);
  const pool = new WorkerPool({ workers: 1, worker: mutant.worker, linesMax: 0 });
  const lastSeed = Number(recall(`seed ${bug.name}`));
  const seeds = Array.from({ length: bug.seedsMax }, (_, index) => index + 1);
  seeds.sort((a, b) => Number(b === lastSeed) - Number(a === lastSeed));
  const detections: BugDetection[] = [];
  const next = (): Plan | null => {
    const seed = seeds.shift();
    return detections.length > 0 || seed === undefined ? null : planFor(bug, seed);
  };
  try {
    await pool.run(next, (plan, { violation }) => {
      if (violation !== null) detections.push({ seed: plan.seed, text: violation.text });
    });
  } finally {
    pool.close();
    mutant.remove();
  }
  const [detection] = detections;
  if (detection === undefined) return null;
  await expectPassWithoutBug(bug, detection.seed);
  remember(`seed ${bug.name}`, `${detection.seed}`);
  return detection;
}

/** The test must fail with the bug and pass without it. */
async function findByTest(bug: Bug, test: string): Promise<BugDetection | null> {
  const originalTest = fileURLToPath(new URL(`../../${test}.js`, import.meta.url));
  if (!controls.has(test)) controls.set(test, passes(originalTest));
  if (!(await controls.get(test)))
    throw new Error(`${test} fails without the bug "${bug.name}", too`);
  const mutant = makeMutant(bug);
  try {
    return (await passes(mutant.testFile(test))) ? null : { seed: 0, text: `${test} fails` };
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
  const plan = planFor(bug, seed);
  const key = JSON.stringify(plan);
  if (passedPlans.has(key)) return;
  const { violation } = await runToVerdict(plan, 0);
  if (violation !== null) {
    throw new Error(`seed ${seed} fails without the bug "${bug.name}", too: ${violation.text}`);
  }
  passedPlans.add(key);
}
