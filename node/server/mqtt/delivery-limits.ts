/**
 * Infers which topics the broker does not deliver to the bridge, and why: its ACL, characters that
 * it refuses, or wildcards that it ignores. Such a topic looks lost, but republishing cannot help.
 */
import { describeCharacters, pathToTopic, type RetainedKind } from './topics.ts';

/** After this many topics have proved unreadable, every missing topic is assumed to be. */
const UNREADABLE_MAX = 8;
/** NATS refuses topics with a space or a dot, and RabbitMQ changes dots and asterisks. */
const UNPORTABLE = /[ .*]/g;

export const RESYNC = 'then run picket mqtt resync';
const NOT_READABLE =
  'the broker does not deliver some state, value or lock topics to the bridge; let its user ' +
  `read everything under picket.mqtt.topic, ${RESYNC}`;
/** Short, because `picket status` shows 300 characters, and `explainUnportable` may follow. */
export const NO_WILDCARDS =
  'the broker, like RabbitMQ, sends no retained messages for wildcards, so ended locks and ' +
  'znodes can stay retained; clear them by hand';

export type TopicKind = RetainedKind | 'lock';

export interface ZnodeTopic {
  readonly path: string;
  readonly kind: TopicKind;
  readonly topic: string;
}

export class DeliveryLimits {
  lacksWildcards = false;
  private readonly base: string;
  /** Topics that the broker does not deliver. The same is assumed of missing topics below them. */
  private unreadable: string[] = [];
  /** Of each kind, one topic that could not be read. */
  private readonly unverified = new Map<TopicKind, string>();
  /** The characters that explain why other topics are not delivered. */
  private readonly unportable = new Set<string>();
  /** Those that the broker has delivered in a topic. */
  private readonly portable = new Set<string>();
  private readonly deliveredKinds = new Set<TopicKind>();

  constructor(base: string) {
    this.base = base;
  }

  get reasons(): string[] {
    return [
      ...(this.hasUnverified ? [NOT_READABLE] : []),
      ...(this.lacksWildcards ? [NO_WILDCARDS] : []),
      ...(this.hasUnportable ? [explainUnportable(this.unportable)] : []),
    ];
  }

  get hasUnverified(): boolean {
    return this.unverified.size > 0;
  }

  get hasUnportable(): boolean {
    return this.unportable.size > 0;
  }

  get unverifiedTopics(): string[] {
    return [...this.unverified.values()];
  }

  get deliversState(): boolean {
    return this.deliveredKinds.has('state');
  }

  /** After the broker's ACL may have changed. */
  forgetUnreadable(): void {
    this.unreadable = [];
    this.unverified.clear();
  }

  forgetUnportable(): void {
    this.unportable.clear();
  }

  onDelivered(kind: TopicKind): void {
    this.deliveredKinds.add(kind);
  }

  /** The broker has sent a retained message under exactly this topic. */
  onRetained({ kind, topic }: ZnodeTopic): void {
    this.onDelivered(kind);
    for (const it of topic.match(UNPORTABLE) ?? []) this.portable.add(it);
  }

  /** The bridge published the topic while it listened, and received nothing. */
  onProbeFailed(target: ZnodeTopic): void {
    if (this.blameCharacters(target)) return;
    const { kind, topic } = target;
    this.unreadable.push(this.deliveredKinds.has(kind) ? topic : pathToTopic(this.base, kind, '/'));
  }

  /** The broker refused a subscription. `shouldBeEmpty` says that the topic has nothing to hold. */
  onRefused(target: ZnodeTopic, shouldBeEmpty: boolean): void {
    // A broker that refuses the character cannot retain the topic of a deleted znode either.
    if (!shouldBeEmpty || target.path.search(UNPORTABLE) < 0) this.markUnverified(target);
  }

  markUnverified(target: ZnodeTopic): void {
    if (!this.blameCharacters(target)) this.unverified.set(target.kind, target.topic);
  }

  seemsUnreadable({ topic, path }: ZnodeTopic): boolean {
    if ([...this.unportable].some((it) => path.includes(it))) return true;
    if (!this.deliversState || this.unreadable.length >= UNREADABLE_MAX) return true;
    return this.isBelowUnreadable(topic);
  }

  /** Returns false unless the path can explain why its topic is not delivered. */
  private blameCharacters({ path, topic }: ZnodeTopic): boolean {
    if (!this.deliversState || this.isBelowUnreadable(topic)) return false;
    const characters = (path.match(UNPORTABLE) ?? []).filter((it) => !this.portable.has(it));
    for (const it of characters) this.unportable.add(it);
    return characters.length > 0;
  }

  private isBelowUnreadable(topic: string): boolean {
    return this.unreadable.some((root) => `${topic}/`.startsWith(`${root}/`));
  }
}

function explainUnportable(characters: Iterable<string>): string {
  return (
    `the broker refuses or changes topics with ${describeCharacters(characters)} (RabbitMQ makes ` +
    `dots slashes); rename or exclude these znodes, ${RESYNC}`
  );
}
