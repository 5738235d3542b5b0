/** The `generals` workload: runs the Byzantine generals model with four army sizes. */
import type { MessageStep } from '../../../core/elections/sequence-diagram.ts';
import { formatCount, pluralize } from '../../../core/quantities.ts';
import type { Finding } from '../record.ts';
import type { Figure } from '../report/figure.ts';
import type { Workload } from '../workload.ts';
import {
  type Battle,
  type Campaign,
  COMMANDER,
  runCampaign,
  simulateBattle,
} from './oral-messages.ts';

type Size = Pick<Campaign, 'generals' | 'traitors'>;

const SIZES: readonly Size[] = [
  { generals: 3, traitors: 1 },
  { generals: 4, traitors: 1 },
  { generals: 6, traitors: 2 },
  { generals: 7, traitors: 2 },
];

export const GENERALS: Workload = {
  name: 'generals',
  isModel: true,
  guarantees: SIZES.map(guaranteeOf),
  expectedToBreak: SIZES.filter(({ generals, traitors }) => generals <= 3 * traitors).map(
    guaranteeOf,
  ),
  async start(context) {
    context.note('This is a model: the generals are function calls, and no server runs');
    const campaigns = SIZES.map((size) => runCampaign(size.generals, size.traitors, context.prng));
    const findings = Object.fromEntries(campaigns.map((it) => [guaranteeOf(it), findingOf(it)]));
    const order = 'attack';
    const examples = [
      simulateBattle({ generals: 3, traitors: [2], order }, () => true),
      simulateBattle({ generals: 4, traitors: [3], order }, () => true),
      simulateBattle({ generals: 4, traitors: [COMMANDER], order }, (n) => n === 1),
    ];
    return {
      finish: async () => ({
        findings,
        exhibits: [...examples.map(createDiagram), createSizingTable()],
      }),
    };
  },
};

function guaranteeOf({ generals, traitors }: Size): string {
  return `${generals} generals with ${pluralize(traitors, 'traitor')} agree`;
}

function findingOf({ battles, isExhaustive }: Campaign): Finding {
  const failed = battles.filter(({ hasAgreement: isAgreed }) => !isAgreed);
  const lies = isExhaustive ? 'all possible lies' : 'random lies';
  const cases = `${pluralize(battles.length, 'case')}: any traitors, both orders, ${lies}.`;
  const [example] = failed;
  if (example === undefined) {
    return {
      verdict: 'held',
      evidence: [`In the model, loyal generals agreed in all ${cases}`],
    };
  }
  const count =
    `In the model, loyal generals disagreed in ${formatCount(failed.length)} ` + `of ${cases}`;
  return { verdict: 'broken', evidence: [count, `For example: ${outcomeText(example)}`] };
}

function outcomeText({ traitors, order, decisions }: Battle): string {
  const start = traitors.includes(COMMANDER)
    ? 'The commander is a traitor'
    : `The loyal commander orders "${order}"`;
  const outcomes = [...decisions].map(([general, decision]) => `${nameOf(general)} ${decision}s`);
  return `${start}; ${outcomes.join(', ')}.`;
}

/** Only for one traitor, where each lieutenant decides directly from the messages received. */
function createDiagram(battle: Battle): Figure {
  const { generals, traitors, messages, decisions, hasAgreement: isAgreed } = battle;
  const messageSteps = messages.map(({ from, to, order, isLie }): MessageStep => {
    const honestRemark =
      from === COMMANDER ? 'The commander gives his order.' : 'Forwarded unchanged.';
    const remark = isLie ? 'The traitor lies.' : honestRemark;
    return { from, to, label: order, remark, isStressed: isLie };
  });
  const decisionSteps = [...decisions].map(([general, order]): MessageStep => {
    const received = messages.filter(({ to }) => to === general).map((message) => message.order);
    const hasMajority = received.filter((it) => it === order).length * 2 > received.length;
    const reason = hasMajority ? 'the majority decides' : 'without a majority, he retreats';
    const remark = `He received ${received.join(', ')}: ${reason}.`;
    return { from: general, to: general, label: `${order}s`, remark, isStressed: true };
  });
  const liar = traitors.includes(COMMANDER) ? 'the commander' : 'a lieutenant';
  return {
    type: 'messages',
    title: `${generals} generals, ${liar} lies`,
    caption: `${outcomeText(battle)} The loyal generals ${isAgreed ? 'agree' : 'do not agree'}.`,
    parties: Array.from({ length: generals }, (_, general) => {
      return `${nameOf(general)}${traitors.includes(general) ? ' (traitor)' : ''}`;
    }),
    steps: [...messageSteps, ...decisionSteps],
  };
}

function createSizingTable(): Figure {
  return {
    type: 'table',
    title: 'Why Picket needs 2f+1 boards',
    caption:
      'Picket assumes that a board may crash or be disconnected, but never lies. Any two ' +
      'majorities share a board, and that board carries each write from one to the other. ' +
      'Picket cannot tolerate a traitor, regardless of the number of boards. Accidental data ' +
      'corruption is detected afterward: picket lab run digests shows this on real servers.',
    columns: ['Faulty boards, f', 'If they crash: 2f+1 (Picket)', 'If they lie: 3f+1'],
    rows: [1, 2, 3].map((f) => [
      String(f),
      `${2 * f + 1} boards, quorum ${f + 1}`,
      `${3 * f + 1} boards, quorum ${2 * f + 1}`,
    ]),
  };
}

function nameOf(general: number): string {
  return general === COMMANDER ? 'commander' : `lieutenant ${general}`;
}
