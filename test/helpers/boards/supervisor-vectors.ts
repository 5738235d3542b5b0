/** Test vectors of the supervisor protocol, shared by the firmware and host agent tests. */
import { readFile } from '../repository/source-files.ts';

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
