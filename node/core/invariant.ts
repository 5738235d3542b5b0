/**
 * Invariants: conditions that only a Picket bug or memory corruption can violate. The checks stay
 * enabled in production. A violation is never handled: the runtime logs the values involved and
 * exits with a dedicated exit code, because a server that cannot trust its state must stop
 * acknowledging writes.
 */

export type LogFields = Readonly<Record<string, unknown>>;

export class InvariantError extends Error {
  readonly invariant: string;
  readonly fields: LogFields;

  constructor(invariant: string, fields: LogFields) {
    super(`invariant broken: ${invariant}`);
    this.name = 'InvariantError';
    this.invariant = invariant;
    this.fields = fields;
  }
}

/** Throws InvariantError with `fields` unless `condition` holds. `name` states the invariant. */
export function invariant(condition: boolean, name: string, fields?: LogFields): asserts condition {
  if (!condition) throw new InvariantError(name, fields ?? {});
}

/** Throws InvariantError. For hot paths, where `invariant` would build `fields` on every call. */
export function failInvariant(name: string, fields: LogFields): never {
  throw new InvariantError(name, fields);
}

/** Exhaustiveness check for a switch over a union: fails to compile if a case is missing. */
export function assertNever(value: never, description: string): never {
  throw new InvariantError(`unexpected ${description}`, { value });
}
