/** Checks the Node.js version. Unsupported versions must be able to parse this file. */
import fs from 'node:fs';
import process from 'node:process';

/** Prints one line and exits with code 2 if Node.js is too old. */
export function expectRecentNode() {
  const { engines } = JSON.parse(fs.readFileSync(new URL('../../package.json', import.meta.url)));
  const [major, minor] = engines.node.match(/\d+/g).map(Number);
  const [ownMajor, ownMinor] = process.versions.node.split('.').map(Number);
  if (ownMajor > major || (ownMajor === major && ownMinor >= minor)) return;
  const needed = `Picket needs Node.js ${major}.${minor} or newer`;
  fs.writeSync(2, `${needed}; this is ${process.versions.node}, ${process.execPath}\n`);
  process.exit(2);
}
