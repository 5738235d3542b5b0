/**
 * What a demonstration adds to the report of its run: tables, curves and diagrams of messages.
 * Exhibits are plain data, so they are part of `--json`, and no demonstration writes HTML.
 */
export type Exhibit = TableExhibit | CurvesExhibit | MessagesExhibit;

interface Titled {
  readonly title: string;
  /** What to look at, in a sentence or two. */
  readonly caption: string;
}

export interface TableExhibit extends Titled {
  readonly type: 'table';
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** Values over the time of the run. */
export interface CurvesExhibit extends Titled {
  readonly type: 'curves';
  readonly curves: readonly Curve[];
}

export interface Curve {
  readonly name: string;
  /** In order of time. A value holds until the next point. */
  readonly points: readonly (readonly [atMs: number, value: number])[];
}

/** A sequence diagram: a column for each party, a row for each step. */
export interface MessagesExhibit extends Titled {
  readonly type: 'messages';
  readonly parties: readonly string[];
  readonly steps: readonly MessageStep[];
}

export interface MessageStep {
  /** Indexes into `parties`. A step with `from` equal to `to` is a party's own decision. */
  readonly from: number;
  readonly to: number;
  /** A few characters, written on the arrow. */
  readonly label: string;
  /** What follows from the step, written beside it. */
  readonly remark: string;
  readonly isStressed: boolean;
}
