/**
 * Checks the bug table in README.md: every test that it names exists, and no transcript is missing.
 */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const FOLDER = new URL('../../../test/scenario/', import.meta.url);

interface Row {
  readonly tickets: string;
  readonly files: readonly string[];
}

const readme = readFileSync(new URL('README.md', FOLDER), 'utf8');
const rows = readme.split('\n').flatMap(parseRow);

/** Parses a table row. Returns an empty list unless its last column names tests. */
function parseRow(line: string): Row[] {
  const [, tickets = '', , tests = ''] = line.split('|');
  const files = Array.from(tests.matchAll(/`([^`]+\.(?:txt|ts))`/g), ([, file = '']) => file);
  return files.length > 0 ? [{ tickets, files }] : [];
}

/** Reads the ticket numbers from a first line like `# ZOOKEEPER-1291, 1343. What went wrong.` */
function readTickets(transcript: string): string[] {
  const text = readFileSync(new URL(`transcripts/${transcript}`, FOLDER), 'utf8');
  const [, list = ''] = /^# .*?ZOOKEEPER-([\d, ]+(?:and \d+)?)/.exec(text) ?? [];
  return Array.from(list.matchAll(/\d+/g), ([number]) => number);
}

test('every test named in the catalog exists', () => {
  assert.ok(rows.length > 50);
  for (const file of rows.flatMap((row) => row.files)) {
    const path = file.endsWith('.txt') ? `transcripts/${file}` : file;
    assert.ok(existsSync(new URL(path, FOLDER)), path);
  }
});

test('every transcript that cites a ticket is listed in the catalog under that ticket', () => {
  for (const transcript of readdirSync(new URL('transcripts', FOLDER))) {
    const listed = rows.filter((row) => row.files.includes(transcript));
    const numbers = listed.flatMap((row) => row.tickets.match(/\d+/g) ?? []);
    for (const ticket of readTickets(transcript)) {
      assert.ok(numbers.includes(ticket), `${ticket} of ${transcript}`);
    }
  }
});
