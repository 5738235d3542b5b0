/**
 * Figures are the tables, charts and sequence diagrams that a workload adds to its report. They are
 * plain data, so they are included in `--json` (as `exhibits`) and workloads never generate HTML.
 */
import type { SequenceDiagram } from '../../../core/elections/sequence-diagram.ts';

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

export interface SequenceFigure extends Titled, SequenceDiagram {
  readonly type: 'messages';
}
