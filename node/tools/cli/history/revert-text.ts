/** The preview of `picket revert` and `apply`, and the report of what a revert has skipped. */
import type { Action, Plan } from '../../../server/changes/planner.ts';
import type { SkipReason } from '../../../server/changes/writer.ts';
import { formatTable } from '../common/table-lines.ts';
import {
  countZnodes,
  formatAcl,
  formatContent,
  formatReplacement,
  formatType,
} from './history-text.ts';
import type { RevertPlan } from './revert-plan.ts';

const ACTIONS_SHOWN_MAX = 20;
const PATHS_SHOWN_MAX = 3;
const KINDS = ['delete', 'change', 'recreate', 'create'] as const;

/** `detail` gives the lines below an action's. */
export function describeActions(
  { actions }: Plan,
  showsAll: boolean,
  detail = (_: Action): string[] => [],
): string[] {
  if (actions.length === 0) return [];
  // What is lost comes first, where a long list does not hide it.
  const sorted = actions.toSorted((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind));
  const shown = showsAll ? sorted : sorted.slice(0, ACTIONS_SHOWN_MAX);
  const hidden = actions.length - shown.length;
  const counts = KINDS.flatMap((kind) => {
    const count = actions.filter((it) => it.kind === kind).length;
    return count === 0 ? [] : `${countZnodes(count)} to ${kind}`;
  });
  const rows = formatTable(shown.map((it) => [it.kind, it.path, describeAction(it)]));
  return [
    ...shown.flatMap((it, index) => [rows[index] ?? '', ...detail(it)]),
    ...(hidden > 0 ? [`  … and ${hidden} more, which --dry-run lists`] : []),
    '',
    `${counts.join(', ')}.`,
  ];
}

/** What stays by rule, and the side effects. */
export function describeLimits(plan: RevertPlan): string[] {
  return [
    ...note(plan.newer, 'Created since, and kept without --delete-new'),
    ...note(plan.inUse, 'Created since, and kept for the ephemeral znodes below'),
    ...note(
      plan.counters.map((it) => it.path),
      'A placeholder child is created and deleted until the sequence counter is high enough again',
    ),
  ];
}

/** What keeps the subtree from getting the state that was asked for. */
export function describeObstacles(plan: RevertPlan): string[] {
  return [
    ...note(
      plan.blockedBySequentials,
      'Not restored without --delete-new, as a new sequential znode has the same number',
    ),
    ...note(plan.blockedByNewer, 'The type cannot be restored without --delete-new'),
    ...note(plan.blockedBySize, 'The type cannot be restored, because the subtree is too large'),
    ...note(plan.blockedByEphemerals, 'Not restored in full, as an ephemeral znode is in the way'),
    ...note(
      plan.lowCounters.map((it) => it.path),
      'The sequence counter is too far behind to restore, so new children would sort before the ' +
        'old ones. Let consumers empty the queue before producers resume',
    ),
  ];
}

const SKIP_TEXTS: Readonly<Record<SkipReason, string>> = {
  changed: 'changed after the preview, or depend on one that did',
  denied: 'an ACL does not allow this login to restore',
  invalidAcl: 'had an ACL that the server no longer accepts',
  untried: 'were not tried after so many refusals',
};

export function describeSkipped(skipped: ReadonlyMap<string, SkipReason>): string[] {
  return Object.entries(SKIP_TEXTS).flatMap(([reason, text]) => {
    const paths = [...skipped.keys()].filter((it) => skipped.get(it) === reason);
    if (paths.length === 0) return [];
    return `skipped ${countZnodes(paths.length)} that ${text}: ${listPaths(paths)}`;
  });
}

export function describeInterim(paths: ReadonlySet<string>): string[] {
  if (paths.size === 0) return [];
  return [`Until it is finished, these may have a stricter ACL: ${listPaths([...paths])}`];
}

export function note(paths: readonly string[], text: string): string[] {
  return paths.length === 0 ? [] : [`${text}: ${listPaths(paths)}`];
}

export function listPaths(paths: readonly string[]): string {
  const hidden = paths.length - PATHS_SHOWN_MAX;
  return paths.slice(0, PATHS_SHOWN_MAX).join(', ') + (hidden > 0 ? ` and ${hidden} more` : '');
}

function describeAction(action: Action): string {
  if (action.kind === 'create' || action.kind === 'delete') {
    const { data, acl, ephemeralOwner } = action.kind === 'create' ? action.wanted : action.now;
    return formatContent(data, acl, ephemeralOwner);
  }
  const { wanted, now } = action;
  const [type, nowType] = [formatType(wanted.ephemeralOwner), formatType(now.ephemeralOwner)];
  return [
    action.hasOtherData ? formatReplacement(now.data, wanted.data) : [],
    type === nowType ? [] : `${nowType} -> ${type}`,
    action.hasOtherAcl ? `${formatAcl(now.acl)} -> ${formatAcl(wanted.acl)}` : [],
  ]
    .flat()
    .join(', ');
}
