/**
 * Data directories from another ensemble, and plans that inject faults during the ensemble id
 * agreement.
 */
import { Prng } from '../../node/core/prng.ts';
import type { SimDisk } from '../helpers/storage/sim-disk.ts';
import { Boards } from './boards.ts';
import { generatePlan, type Plan, type Target, type TimedFault } from './plan.ts';

/** More elections than most runs have, so that the foreign history looks more recent. */
const ELECTIONS = 12;

const cards = new Map<number, readonly SimDisk[]>();

/** The SD cards of another ensemble of this size, in sid order. They are shared: do not write. */
export async function createForeignCards(servers: number): Promise<readonly SimDisk[]> {
  const cached = cards.get(servers);
  if (cached !== undefined) return cached;
  const other = new Boards(servers, [], { seed: 4_000_000 });
  const { boards } = other.ensemble;
  for (let round = 0; round < ELECTIONS; round += 1) {
    for (const board of boards) board.kill();
    for (const board of boards) board.start();
    await other.runFor(700);
  }
  await other.create(1, '/foreign');
  for (const board of boards) board.stop();
  await other.runFor(3000);
  const images = boards.map(({ drive }) => drive.disk.clone());
  cards.set(servers, images);
  return images;
}

/** Adds faults at the steps of the id agreement, and foreign SD cards later. */
export function addForeignDataFaults(plan: Plan): Plan {
  const prng = new Prng(plan.seed ^ 0x1d1d1d);
  const boards = plan.participants + plan.observers;
  const randomTarget = (): Target => (prng.oneIn(3) ? 'leader' : 1 + prng.below(boards));
  const faults = [...plan.faults];
  for (let step = 1 + prng.below(4); step < 40; step += 1 + prng.below(5)) {
    const kind = prng.pick(['powerCut', 'powerCut', 'powerCutAll', 'kill', 'secede'] as const);
    const fault = kind === 'powerCutAll' ? { kind } : { kind, target: randomTarget() };
    faults.push({ ...fault, afterIdStep: step, atMs: prng.below(8), forMs: 10 + prng.below(1500) });
  }
  for (let atMs = prng.below(6000); atMs < plan.durationMs; atMs += 1000 + prng.below(12_000)) {
    faults.push({
      kind: 'foreignCard',
      target: randomTarget(),
      atMs,
      forMs: 100 + prng.below(5000),
    });
  }
  return { ...plan, faults };
}

/** Short runs with few other faults. */
export function generateIdentityPlan(seed: number, durationMs = 10_000): Plan {
  const plan = generatePlan(seed, durationMs);
  const isRetained = ({ kind }: TimedFault): boolean =>
    kind === 'powerCutAll' || kind === 'handOver';
  const lightLoad = { clients: 2, thinkMaxMs: 400, window: 1, dataBytesMax: 8, publishes: false };
  const participants = Math.max(3, plan.participants);
  return addForeignDataFaults({
    ...plan,
    ...lightLoad,
    participants,
    faults: plan.faults.filter(isRetained),
  });
}
