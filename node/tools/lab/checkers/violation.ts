/** Thrown by a checker when a run violates its rule. */

export class Violation extends Error {
  readonly rule: string;
  readonly text: string;
  /** When a client observed the violation, if one did. */
  readonly atMs: number | undefined;

  constructor(rule: string, text: string, atMs?: number) {
    super(`${rule}: ${text}`);
    this.rule = rule;
    this.text = text;
    this.atMs = atMs;
  }
}
