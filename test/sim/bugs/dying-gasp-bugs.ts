/** Bugs in handling a dying gasp, which must never affect quorums. */
import { generateDyingGaspPlan } from '../host-plans.ts';
import type { Plan } from '../plan.ts';
import type { Bug } from './bug.ts';

/** Even seeds combine false dying gasps with all other faults. */
const falseGasps = ({ seed, durationMs }: Plan): Plan =>
  generateDyingGaspPlan(2 * seed, durationMs);
/** Odd seeds have only false dying gasps and fail-stops. */
const onlyFalseGasps = ({ seed, durationMs }: Plan): Plan =>
  generateDyingGaspPlan(2 * seed + 1, durationMs);

export const DYING_GASP_BUGS: readonly Bug[] = [
  {
    name: 'announced-peer-leaves-the-quorum',
    description: 'a dying gasp shrinks the quorum size until the server is seen again',
    file: 'core/zab/peer',
    from: 'this.electorate.markLost(sid);\n    if (this.learner?.leader === sid)',
    to:
      'this.electorate.markLost(sid);\n    const { verifier } = this.ctx.config;\n' +
      '    const lost = this.electorate.disconnectedSids;\n' +
      '    const ended = (this.ended ??= new Set()).add(sid);\n' +
      '    verifier.containsQuorum = (sids) => {\n' +
      '      const all = [...verifier.participants];\n' +
      'const left = all.filter((it) => !ended.has(it) || !lost.has(it));\n' +
      '      return all.filter((it) => sids.has(it)).length * 2 > left.length;\n' +
      '    };\n    if (this.learner?.leader === sid)',
    narrow: falseGasps,
    seedsMax: 20,
  },
  {
    name: 'announced-leader-agrees-with-its-successor',
    description: "after a dying gasp, the old leader counts toward the new leader's quorum",
    file: 'core/zab/peer',
    from: 'if (this.learner?.leader === sid)',
    to:
      'const { verifier } = this.ctx.config;\n' +
      '    const isQuorum = verifier.containsQuorum.bind(verifier);\n' +
      '    if (this.learner?.leader === sid)\n' +
      '      verifier.containsQuorum = (sids) => isQuorum(new Set([...sids, sid]));\n' +
      '    if (this.learner?.leader === sid)',
    narrow: falseGasps,
    seedsMax: 20,
  },
  {
    name: 'announced-peer-never-heard-again',
    description: "a live server's votes are ignored after a false dying gasp",
    file: 'core/zab/peer',
    from: 'this.electorate.markLost(sid);\n    if (this.learner?.leader === sid)',
    to:
      'this.electorate.markLost(sid);\n    const hear = this.notification.bind(this);\n' +
      '    this.notification = (from, it) => (from === sid ? undefined : hear(from, it));\n' +
      '    if (this.learner?.leader === sid)',
    narrow: onlyFalseGasps,
    seedsMax: 20,
  },
  {
    name: 'recorded-last-words-believed',
    description: 'a dying gasp applies to any incarnation of the server',
    file: 'core/zab/incarnations',
    from: 'return this.bySid.get(sid) === boot && this.bySid.delete(sid);',
    to: 'return this.bySid.delete(sid);',
    test: 'unit/core/zab/fail-stop.test',
    seedsMax: 0,
  },
];
