/**
 * Parses the `name=value` parts of a `picket.power.N` line. It records the first error and returns
 * a usable placeholder, so that parsing can continue.
 */

export class PowerLineOptions {
  private readonly values = new Map<string, string>();
  /** The first error, if any. */
  problem: string | undefined;

  constructor(parts: readonly string[]) {
    for (const part of parts) {
      const at = part.indexOf('=');
      const [name, value] = [part.slice(0, at).trim(), part.slice(at + 1).trim()];
      if (at < 1 || value === '') this.fail(`"${part.trim()}" is not name=value`);
      else if (this.values.has(name)) this.fail(`sets ${name} twice; keep only one`);
      else this.values.set(name, value);
    }
  }

  fail(message: string): void {
    this.problem ??= message;
  }

  unknown(known: readonly string[]): string[] {
    return [...this.values.keys()].filter((name) => !known.includes(name));
  }

  text(name: string): string | undefined {
    return this.values.get(name);
  }

  required(name: string, example: string): string {
    const value = this.values.get(name);
    if (value === undefined) this.fail(`must set ${name}=…, like ${name}=${example}`);
    return value ?? example;
  }

  /** An integer option. It is required unless `fallback` is given. */
  integer(name: string, [min, max]: readonly [number, number], fallback?: number): number {
    const text = this.values.get(name) ?? fallback?.toString();
    const value = text !== undefined && /^\d{1,4}$/.test(text) ? Number(text) : -1;
    if (value >= min && value <= max) return value;
    this.fail(`must set ${name}=… to a number from ${min} to ${max}`);
    return min;
  }
}
