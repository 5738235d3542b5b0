/** What the web UI and the lab's reports show about one election. */
import type { SequenceDiagram } from './sequence-diagram.ts';

export interface ElectionStory {
  readonly epoch: number;
  readonly leader: number;
  /** One sentence: who leads, and why. */
  readonly summary: string;
  /** Null if there was no vote, or if no voter has a record of it. */
  readonly diagram: (SequenceDiagram & { readonly caption: string }) | null;
  /** What each server has recorded, including later joins. */
  readonly parts: readonly ElectionPart[];
  /** Sentences about what is missing. */
  readonly gaps: readonly string[];
}

export interface ElectionPart {
  readonly sid: number;
  readonly name: string;
  readonly isObserver: boolean;
  readonly text: string;
}
