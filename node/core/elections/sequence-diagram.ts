/** Sequence diagrams as data, and their geometry, for the web UI and the lab's reports. */

/** A column per party, and a row per step. */
export interface SequenceDiagram {
  readonly parties: readonly string[];
  readonly steps: readonly MessageStep[];
  /** The parties that took no part. `party` is an index into `parties`. */
  readonly absent?: readonly { readonly party: number; readonly label: string }[];
}

export interface MessageStep {
  /** Indexes into `parties`. If `from` equals `to`, the step is a local decision. */
  readonly from: number;
  readonly to: number;
  /** The parties that a local decision was sent to. */
  readonly receivers?: readonly number[];
  readonly label: string;
  readonly remark: string;
  /** Highlights the step. */
  readonly isStressed: boolean;
}

export interface Arrow {
  readonly direction: 'left' | 'right';
  readonly title: string;
  /** CSS declarations. */
  readonly style: string;
}

export function arrowsOf(
  { from, to, receivers }: MessageStep,
  parties: readonly string[],
): Arrow[] {
  return (receivers ?? (from === to ? [] : [to])).map((receiver) => {
    const left = percent(Math.min(from, receiver) + 0.5, parties);
    return {
      direction: from < receiver ? 'right' : 'left',
      title: `${parties[from]} to ${parties[receiver]}`,
      style: `left:${left};width:${percent(Math.abs(receiver - from), parties)}`,
    };
  });
}

/** Positions a decision on its party's line, shifted so that it never leaves a narrow diagram. */
export function decisionStyle({ from }: MessageStep, parties: readonly string[]): string {
  const left = percent(from + 0.5, parties);
  const edge = percent(Math.min(from + 0.5, parties.length - from - 0.5), parties, 'cqw');
  const shift = 2 * from < parties.length ? `max(-50%,-${edge})` : `min(-50%,${edge} - 100%)`;
  return `left:${left};translate:${shift}`;
}

/** Covers a party's column. */
export function columnStyle(party: number, parties: readonly string[]): string {
  return `left:${percent(party, parties)};width:${percent(1, parties)}`;
}

function percent(columns: number, parties: readonly string[], unit = '%'): string {
  return `${Number(((100 * columns) / parties.length).toFixed(2))}${unit}`;
}
