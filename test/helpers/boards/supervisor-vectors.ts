/** The examples of the supervisor's protocol, which firmware and host are both tested with. */
import { readFile } from '../../tidy/source-files.ts';

interface Vectors {
  readonly messages: { readonly about: string; readonly items: number[]; readonly frame: string }[];
  readonly streams: {
    readonly about: string;
    readonly bytes: string;
    readonly messages: number[][];
    readonly dropped: number;
  }[];
}

export const vectors: Vectors = JSON.parse(readFile('hw/vectors.json').text);
