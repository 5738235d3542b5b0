/** Prompts the operator on the terminal and waits for Enter. */
import process from 'node:process';
import readline from 'node:readline';
import { type Ask, BoardsError } from '../boards.ts';

export const askOnTerminal: Ask = (request, signal) => {
  const nobody = new BoardsError('cannot prompt because standard input is closed: use a terminal');
  if (signal.aborted) return Promise.resolve();
  if (process.stdin.readableEnded) return Promise.reject(nobody);
  if (request !== '') process.stderr.write(`${request}\n`);
  const lines = readline.createInterface({ input: process.stdin, terminal: false, signal });
  return new Promise((resolve, reject) => {
    lines.once('line', () => {
      resolve();
      lines.close();
    });
    lines.once('close', () => (signal.aborted ? resolve() : reject(nobody)));
  });
};
