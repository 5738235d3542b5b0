/**
 * Carries out a plan of `bench-scale` inside the network of the virtual boards, and sends each
 * sample to the parent process. The network disappears with this process and its children.
 */
import { errorMessage } from '../../../node/core/system-error.ts';
import { log } from '../command-line.ts';
import { measureObserver, measureSites } from './distance.ts';
import { ScaleEnsemble, type Trial } from './ensemble.ts';
import { measureMembers } from './members.ts';
import { prepareBoards } from './network.ts';
import { DISTANT_MEMBERS, type Part, type Plan, type Sample } from './plan.ts';

const plan: Plan = JSON.parse(process.argv[2] ?? '');

// The exit handlers of the helpers kill the children and remove their files.
process.once('disconnect', () => process.exit(1));
for (const index of plan.kinds.keys())
  prepareBoards(Array.from({ length: plan.boardsPerKind }, (_, at) => firstBoard(index) + at));
if (plan.parts.includes('members'))
  for (const size of plan.sizes) await run('members', size, size < 5 ? 3 : 5, measureMembers);
if (plan.parts.includes('sites')) await run('sites', DISTANT_MEMBERS, 5, measureSites);
if (plan.parts.includes('observer')) await run('observer', DISTANT_MEMBERS, 3, measureObserver);
process.exit();

function firstBoard(kindIndex: number): number {
  return 1 + kindIndex * plan.boardsPerKind;
}

/** Gives `measure` an ensemble of each kind, not yet started. A failure ends only this trial. */
async function run(
  part: Part,
  members: number,
  voters: number,
  measure: (trial: Trial) => Promise<void>,
): Promise<void> {
  const { rounds, windowMs, hasStandbys } = plan;
  // Only the last member of this part must never vote.
  const ineligibleSid = part === 'observer' ? members : undefined;
  const layout = { members, voters, hasStandbys, ineligibleSid };
  // ZooKeeper comes first: starting JVMs would starve Picket, which then raises its timeouts.
  const ensembles = plan.kinds
    .map((kind, index) => new ScaleEnsemble(kind, layout, firstBoard(index)))
    .reverse();
  const record: Trial['record'] = ({ kind }, section, figures, planned = rounds) => {
    const sample: Sample = { part, section, kind: kind.title, figures, rounds: planned };
    process.send?.(sample, () => undefined);
  };
  try {
    await measure({ ensembles, members, rounds, windowMs, record });
  } catch (error) {
    log(`${part} with ${members} servers failed: ${errorMessage(error)}`);
    process.exitCode = 1;
  }
  await Promise.all(ensembles.map((it) => it.close()));
}
