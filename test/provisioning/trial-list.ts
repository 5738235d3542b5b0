/** The trials, and what they read of the manual. The release run records each one separately. */
import path from 'node:path';
import { filesDirectlyIn } from '../helpers/repository/source-files.ts';

export interface Trial {
  readonly name: string;
  /** Relative to the repository root. A trial spells out the path of each page that it reads. */
  readonly pages: readonly string[];
}

export function listTrials(): Trial[] {
  return filesDirectlyIn('test/provisioning/trials', '.ts').map(({ name, text }) => ({
    name: path.basename(name, '.ts'),
    pages: [...new Set(text.match(/(?<=['"`])(?:docs\/[\w/-]+|README)\.md/g))],
  }));
}
