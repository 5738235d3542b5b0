/** The znodes that MQTT clients may see: `picket.mqtt.include` and `picket.mqtt.exclude`. */
import { createHash } from 'node:crypto';
import type { MqttConfig } from '../../common/config/peer-config.ts';
import { isTwin } from '../../core/locks/twins.ts';
import { isInSubtree } from '../../core/tree/path.ts';

/** Never selected: the configuration, the quotas and the receipts of MQTT requests. */
const INTERNAL_SUBTREES = ['/zookeeper'];

export class PathFilter {
  readonly included: readonly string[];
  readonly excluded: readonly string[];
  /** Selected znodes are still left out while they are hidden: see `CommittedChange.isHidden`. */
  readonly appliesAcls: boolean;
  /** Identifies the selection without naming what it excludes. Undefined if it omits nothing. */
  readonly fingerprint: string | undefined;
  /** The excluded and the internal subtrees. */
  readonly hidden: readonly string[];

  constructor(
    { include = ['/'], exclude = [] }: Pick<MqttConfig, 'include' | 'exclude'> = {},
    appliesAcls = false,
  ) {
    this.appliesAcls = appliesAcls;
    // Normalized, so that another spelling of the same selection does not cause a resync.
    this.included = outermost(include.filter((root) => !isInAny(root, exclude)));
    this.excluded = outermost(
      exclude.filter((root) => isInAny(root, this.included) && !isInAny(root, INTERNAL_SUBTREES)),
    );
    this.hidden = [...INTERNAL_SUBTREES, ...this.excluded];
    const text = JSON.stringify([this.included, this.excluded, ...(appliesAcls ? ['acl'] : [])]);
    const isWholeTree = this.included[0] === '/' && this.excluded.length === 0 && !appliesAcls;
    this.fingerprint = isWholeTree
      ? undefined
      : createHash('sha256').update(text).digest('hex').slice(0, 16);
  }

  isSelected(path: string): boolean {
    return isInAny(path, this.included) && !isInAny(path, this.hidden) && !isTwin(path);
  }
}

function outermost(roots: readonly string[]): string[] {
  const distinct = [...new Set(roots)].sort();
  return distinct.filter((root) => !distinct.some((it) => it !== root && isInSubtree(root, it)));
}

function isInAny(path: string, roots: readonly string[]): boolean {
  for (const root of roots) if (isInSubtree(path, root)) return true;
  return false;
}
