/** What a checker throws when a run has broken its rule. */

export class Violation extends Error {
  /** The checker's name. */
  readonly rule: string;
  /** What contradicts the rule. */
  readonly text: string;
  /** When a client saw it, if one did. */
  readonly atMs: number | undefined;

  constructor(rule: string, text: string, atMs?: number) {
    super(`${rule}: ${text}`);
    this.rule = rule;
    this.text = text;
    this.atMs = atMs;
  }
}
