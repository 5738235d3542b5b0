/**
 * Packs the example page of `picket up` and its two scripts into one module, which becomes a chunk
 * of that command. So the page works offline in every kind of installation.
 */
import fs from 'node:fs';
import { build } from 'esbuild';
import { SUBSCRIBER_OPTIONS } from './bundle-library.js';
import { entryOf } from './bundle-web-ui.js';

/** Packages that MQTT.js's browser build contains, although its Node.js build does not. */
const CONTAINED = [
  ...['@jspm/core', 'base64-js', 'buffer', 'events', 'ieee754'],
  ...['worker-factory', 'worker-timers-worker'],
];

/** Writes the module below `out`, and returns a plugin that resolves it for other bundles. */
export async function bundleExamplePage(out) {
  const subscriber = await build({ ...SUBSCRIBER_OPTIONS, write: false });
  const files = [
    entryOf('', '.html', fs.readFileSync('docs/examples/browser/index.html')),
    entryOf('mqtt.esm.js', '.js', fs.readFileSync('node_modules/mqtt/dist/mqtt.esm.js')),
    entryOf('mqtt.js', '.js', subscriber.outputFiles[0].contents),
  ];
  const contents = `export const EXAMPLE_FILES = ${JSON.stringify(files)};\n`;
  fs.mkdirSync(`${out}/tools/cli/up`, { recursive: true });
  fs.writeFileSync(`${out}/tools/cli/up/example-files.js`, contents);
  const plugin = {
    name: 'example-files',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /\/example-files\.js$/ }, () => ({ path: 'all', namespace: 'example' }));
      onLoad({ filter: /^all$/, namespace: 'example' }, () => ({ contents }));
    },
  };
  return { inputs: CONTAINED.map((name) => `node_modules/${name}`), plugin };
}
