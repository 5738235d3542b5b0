/** What the command `bench-scale` and its worker send each other. */

export const PARTS = {
  members: 'Members',
  sites: 'Median write latency, ms',
  observer: 'An observer 60 ms away',
};

export type Part = keyof typeof PARTS;

/** The size of the ensembles with delayed links. */
export const DISTANT_MEMBERS = 5;

export interface Kind {
  readonly title: string;
  /** The `picket` command; ZooKeeper has none. */
  readonly picket?: readonly string[];
}

export interface Plan {
  readonly parts: readonly Part[];
  readonly kinds: readonly Kind[];
  readonly sizes: readonly number[];
  readonly rounds: number;
  /** The length of a measurement. The waits between measurements are proportional to it. */
  readonly windowMs: number;
  readonly hasStandbys: boolean;
  readonly boardsPerKind: number;
}

/** By label. */
export type Figures = Readonly<Record<string, number>>;

/** The outcome of one round. */
export interface Sample {
  readonly part: Part;
  readonly section: string;
  readonly kind: string;
  readonly figures: Figures;
  /** How many samples of these figures a complete run has. */
  readonly rounds: number;
}
