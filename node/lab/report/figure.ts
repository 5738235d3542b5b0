/**
 * Figures are the tables, charts and sequence diagrams that a workload adds to its report. They are
 * plain data, so they are included in `--json` (as `exhibits`) and workloads never generate HTML.
 */
export type Figure = TableFigure | LineChartFigure | SequenceFigure;

interface Titled {
  readonly title: string;
  /** One or two sentences that explain what to look for. */
  readonly caption: string;
}

export interface TableFigure extends Titled {
  readonly type: 'table';
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** A line chart of values over the duration of the run. */
export interface LineChartFigure extends Titled {
  readonly type: 'curves';
  readonly curves: readonly Curve[];
}

export interface Curve {
  readonly name: string;
  /** In chronological order. Each value applies until the next point. */
  readonly points: readonly (readonly [atMs: number, value: number])[];
}

/** A sequence diagram: a column per party, a row per step. `isStressed` highlights a step. */
export interface SequenceFigure extends Titled {
  readonly type: 'messages';
  readonly parties: readonly string[];
  readonly steps: readonly MessageStep[];
}

export interface MessageStep {
  /** Indexes into `parties`. If `from` equals `to`, the step is a local decision. */
  readonly from: number;
  readonly to: number;
  readonly label: string;
  readonly remark: string;
  readonly isStressed: boolean;
}
