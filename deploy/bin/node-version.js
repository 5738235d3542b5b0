/** Checks the Node.js version. Unsupported versions must be able to parse this file. */
import fs from 'node:fs';
import process from 'node:process';

/**
 * Prints one line and exits with code 2 unless Node.js is in the range of `engines`. That range has
 * a gap, because 21 and 22.0 to 22.2 lack `process.getBuiltinModule`.
 */
export function expectRecentNode() {
  const { engines } = JSON.parse(fs.readFileSync(new URL('../../package.json', import.meta.url)));
  const minimums = engines.node.split('||').map((range) => range.match(/\d+/g).map(Number));
  const [ownMajor, ownMinor] = process.versions.node.split('.').map(Number);
  if (ownMajor > minimums[minimums.length - 1][0]) return;
  if (minimums.some(([major, minor]) => ownMajor === major && ownMinor >= minor)) return;
  // Name the next supported version: 22.2 is newer than 20.19, but needs 22.3.
  const [major, minor] = minimums.find(([it]) => it >= ownMajor);
  const needed = `Picket needs Node.js ${major}.${minor} or newer`;
  fs.writeSync(2, `${needed}; this is ${process.versions.node}, ${process.execPath}\n`);
  process.exit(2);
}
