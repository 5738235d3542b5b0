/**
 * A transcript is a text file of commands, each followed by its trace. A test runs the commands and
 * compares the whole file. With UPDATE_TRANSCRIPTS=1 it rewrites the file instead; review the diff
 * before committing it.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { LabCommands } from './zab-lab-commands.ts';

const DIRECTORY = new URL('../../../../test/scenario/transcripts/', import.meta.url);

export function transcriptNames(): string[] {
  return readdirSync(DIRECTORY)
    .filter((name) => name.endsWith('.txt'))
    .sort();
}

export function checkTranscript(name: string): void {
  const file = new URL(name, DIRECTORY);
  const text = readFileSync(file, 'utf8');
  assert.match(text, /^# /, 'a transcript starts with a comment');
  assert.match(text, /^> expect /m, 'a transcript has at least one expectation');
  const actual = rerun(text);
  const { UPDATE_TRANSCRIPTS } = process.env;
  if (UPDATE_TRANSCRIPTS === '1') writeFileSync(file, actual);
  else assert.equal(actual, text);
}

/** Runs the commands in `text`, and returns its commands and comments with the new trace. */
export function rerun(text: string): string {
  const commands = new LabCommands();
  const lines: string[] = [];
  for (const line of text.split('\n')) {
    if (line.startsWith('# ') || line === '#') lines.push(line);
    if (!line.startsWith('> ')) continue;
    const trace = run(commands, line.slice(2));
    lines.push(line, ...trace);
    // Add a blank line after a trace, so that the commands stand out.
    if (trace.length > 0) lines.push('');
  }
  assert.deepEqual(commands.lab.brokenRules, [], 'durability rules');
  return `${lines.join('\n').trimEnd()}\n`;
}

function run(commands: LabCommands, command: string): string[] {
  try {
    return commands.run(command);
  } catch (error) {
    throw new Error(`> ${command}`, { cause: error });
  }
}
