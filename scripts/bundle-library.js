/**
 * Builds what the package exports: `picket-zk`, its `testing` and `mqtt`, and their declarations.
 * The code is not minified, because it appears in the stack traces and debuggers of applications.
 *
 * Node.js and bundlers load the ES modules even for `require`, through the conditions `module-sync`
 * and `module`, so a program has one copy. The CommonJS files are for loaders like Jest's.
 */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { build } from 'esbuild';

const LIBRARY = 'node/client/library/index.ts';
const ERRORS = 'node/client/library/errors.ts';
const TESTING = 'node/client/testing/testing.ts';
const SUBSCRIBER = 'node/server/mqtt/subscriber/mqtt.ts';
/** The public modules. Their declarations import only each other. */
const DECLARED = [
  ...[LIBRARY, 'node/client/library/api.ts', 'node/client/library/codecs.ts', ERRORS],
  ...[TESTING, 'node/client/testing/testing-api.ts'],
  ...[SUBSCRIBER, 'node/server/mqtt/subscriber/mqtt-api.ts'],
];

export const SUBSCRIBER_OPTIONS = {
  entryPoints: [SUBSCRIBER],
  bundle: true,
  platform: 'browser',
  target: 'es2020',
  format: 'esm',
  logLevel: 'warning',
};

/** A second copy of the error class would break `instanceof` and `isError`. */
const sharedLibrary = {
  name: 'shared-library',
  setup({ onResolve, initialOptions }) {
    const index = initialOptions.format === 'cjs' ? './index.cjs' : './index.js';
    const shared = [LIBRARY, ERRORS].map((file) => path.resolve(file));
    onResolve({ filter: /\/(?:index|errors)\.ts$/ }, ({ path: from, resolveDir }) =>
      shared.includes(path.resolve(resolveDir, from)) ? { path: index, external: true } : null,
    );
  },
};

export async function bundleLibrary(out) {
  const options = {
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'esm',
    outdir: out,
    logLevel: 'warning',
  };
  const commonJs = { ...options, format: 'cjs', outExtension: { '.js': '.cjs' } };
  await Promise.all([
    build({ ...options, entryPoints: [LIBRARY] }),
    build({
      ...options,
      entryPoints: [TESTING, 'node/client/testing/server-main.ts'],
      plugins: [sharedLibrary],
    }),
    build({ ...commonJs, entryPoints: [LIBRARY] }),
    build({
      ...commonJs,
      entryPoints: [TESTING],
      plugins: [sharedLibrary],
      define: { 'import.meta.url': 'moduleUrl' },
      banner: {
        js: '"use strict";\nconst moduleUrl = require("node:url").pathToFileURL(__filename);',
      },
    }),
    build({ ...options, ...SUBSCRIBER_OPTIONS }),
    build({ ...commonJs, ...SUBSCRIBER_OPTIONS, format: 'cjs' }),
    writeDeclarations(out),
  ]);
}

async function writeDeclarations(out) {
  const scratch = path.join(out, 'declarations');
  // `npm run lint` checks the types. Without checking and resolving, this step is nearly free.
  await promisify(execFile)(process.execPath, [
    'node_modules/typescript/lib/tsc.js',
    ...['--ignoreConfig', '--noCheck', '--noResolve', '--declaration', '--emitDeclarationOnly'],
    ...['--lib', 'es2023', '--rootDir', '.', '--outDir', scratch, ...DECLARED],
  ]);
  for (const source of DECLARED) {
    const [folder, name] = [path.posix.dirname(source), path.basename(source, '.ts')];
    const text = fs.readFileSync(path.join(scratch, folder, `${name}.d.ts`), 'utf8');
    for (const kind of ['', 'c'])
      fs.writeFileSync(path.join(out, `${name}.d.${kind}ts`), flatten(text, folder, kind));
  }
  fs.rmSync(scratch, { recursive: true });
}

/** Points the imports of a declaration file from `folder` at its siblings in the package. */
function flatten(text, folder, kind) {
  return DECLARED.reduce((result, source) => {
    const relative = path.posix.relative(folder, source);
    const specifier = relative.startsWith('.') ? relative : `./${relative}`;
    const sibling = `./${path.basename(source, '.ts')}.${kind}js`;
    return result.replaceAll(`from '${specifier}'`, `from '${sibling}'`);
  }, text);
}
