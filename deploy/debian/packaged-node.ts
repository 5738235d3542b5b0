/** `npm run packaged-node`: prints the directory of the packages' Node.js for this machine. */
import path from 'node:path';
import process from 'node:process';
import { ARCHITECTURES } from './architectures.ts';
import { fetchNodeRuntime } from './node-runtime.ts';

const { platform, arch } = process;
const architecture = Object.values(ARCHITECTURES).find((it) => it.nodeArch === arch);
const node = platform === 'linux' && architecture && (await fetchNodeRuntime(architecture));
if (node) {
  process.stdout.write(`${path.dirname(node.binary)}\n`);
} else {
  process.stderr.write(`error: no package includes Node.js for ${platform} on ${arch}\n`);
  process.exitCode = 1;
}
