/**
 * The last step of a build: what users run, made of the modules and of the packages that they
 * use. Each command becomes a file that needs nothing but Node, for two
 * reasons. A peer of some 250 modules spends two thirds of its start in finding, reading and
 * linking them, and that is a second on a small board. And 90 packages in `node_modules` take 25 MB
 * of its card, where these files take 3. The tests go on with the modules as they are.
 */
import fs from 'node:fs';
import path from 'node:path';
import { build } from 'esbuild';
import { bundlePage } from './bundle-web-ui.js';

const SERVER = 'node/cli/daemon/server-command.ts';
const COMMANDS = fs
  .readdirSync('node/cli', { recursive: true })
  .filter((file) => file.endsWith('-command.ts'))
  .map((file) => path.posix.join('node/cli', ...file.split(path.sep)));

/** What is started often shares no file with the others: it loads faster so. */
const GROUPS = [['node/cli/main.ts'], [SERVER], COMMANDS.filter((file) => file !== SERVER)];

/** The main module finds the commands beside itself. */
const otherCommands = {
  name: 'other-commands',
  setup({ onResolve }) {
    onResolve({ filter: /^\..*-command\.ts$/ }, ({ path: from, kind }) =>
      kind === 'dynamic-import'
        ? { path: `./${path.basename(from, '.ts')}.js`, external: true }
        : null,
    );
  },
};

/**
 * esbuild makes a file for each set of modules that the same later imports need, and a peer would
 * start from dozens of files. Here each later import needs the whole peer, which so stays one file.
 */
const wholePeer = {
  name: 'whole-peer',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^\..*\.ts$/ }, ({ path: from, kind, resolveDir }) =>
      kind === 'dynamic-import'
        ? { path: path.relative('.', path.resolve(resolveDir, from)), namespace: 'later' }
        : null,
    );
    onLoad({ filter: /./, namespace: 'later' }, ({ path: file }) => ({
      contents: `import './${SERVER}'; export * from ${JSON.stringify(`./${file}`)};`,
      resolveDir: '.',
    }));
  },
};

/** `serialport` is a file of its own, beside the folder of every file that may ask for it. */
const serialPortFile = {
  name: 'serial-port-file',
  setup({ onResolve }) {
    onResolve({ filter: /^serialport$/ }, () => ({
      path: '../shared/serialport.cjs',
      external: true,
    }));
  },
};

/** Its machine code, by Node's name for the processor. The code for ARMv6 runs on ARMv7, too. */
const SERIAL_PORT_BINARIES = {
  arm: 'linux-arm/@serialport+bindings-cpp.armv6.glibc.node',
  arm64: 'linux-arm64/@serialport+bindings-cpp.armv8.glibc.node',
  x64: 'linux-x64/@serialport+bindings-cpp.glibc.node',
};

/**
 * An `import` of one of Node's own modules reads everything that the module has to offer: that of
 * `node:process` alone opens stdin and lists all options of the command line. This takes a peer
 * memory and time at each start, so each name is read only where it is used.
 */
const nodesOwnModules = {
  name: 'nodes-own-modules',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^node:/ }, ({ path: name, kind }) =>
      kind === 'import-statement' ? { path: name, namespace: 'own' } : null,
    );
    onLoad({ filter: /^node:/, namespace: 'own' }, ({ path: name }) => {
      const all = `process.getBuiltinModule('${name}')`;
      const exports = Object.keys(process.getBuiltinModule(name)).map(
        (key) => `export const ${key} = /* @__PURE__ */ (() => own.${key})();`,
      );
      return { contents: [`const own = ${all};`, 'export default own;', ...exports].join('\n') };
    });
  },
};

const COMMON = {
  bundle: true,
  platform: 'node',
  target: 'node20',
  sourcemap: true,
  sourcesContent: false,
  metafile: true,
  // Faster parts in C++ that ws would use if somebody had installed them.
  define: { 'process.env.WS_NO_BUFFER_UTIL': '"1"', 'process.env.WS_NO_UTF_8_VALIDATE': '"1"' },
  logLevel: 'warning',
};

/** The licences of all packages that the files hold, as they ask for. */
function writeLicences(out, inputs) {
  const packages = new Set();
  for (const input of inputs) {
    const [found] = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(input) ?? [];
    if (found !== undefined) packages.add(found);
  }
  const texts = [...packages].sort().map((folder) => {
    const { name, version, license } = JSON.parse(fs.readFileSync(`${folder}/package.json`));
    const files = fs
      .readdirSync(folder)
      .filter((file) => /^(licen[cs]e|copying|notice)/i.test(file));
    const said = files.map((file) => fs.readFileSync(path.join(folder, file), 'utf8').trim());
    return [`${name} ${version} (${license})`, ...said].join('\n\n');
  });
  const title = 'The files in this folder hold code of these packages:';
  fs.writeFileSync(
    `${out}/LICENSES.txt`,
    `${[title, ...texts].join(`\n\n${'-'.repeat(78)}\n\n`)}\n`,
  );
}

/** Needs its own folder to find the machine code, so it is in the old format. */
async function bundleSerialPort(out) {
  for (const [arch, file] of Object.entries(SERIAL_PORT_BINARIES)) {
    const from = `node_modules/@serialport/bindings-cpp/prebuilds/${file}`;
    fs.copyFileSync(from, `${out}/shared/serialport-linux-${arch}.node`);
  }
  return await build({
    ...COMMON,
    // Only the port itself: without its parsers and the pretended port for tests.
    stdin: {
      contents: "export { SerialPort } from 'serialport/dist/serialport.js';",
      resolveDir: '.',
    },
    alias: { 'node-gyp-build': './firmware-host/serial/prebuilt.cjs' },
    outfile: `${out}/shared/serialport.cjs`,
    format: 'cjs',
  });
}

/** `out` holds the compiled modules of node/; the commands take the place of theirs. */
export async function bundle(out) {
  const page = await bundlePage(out);
  const results = [page.result];
  for (const files of GROUPS) {
    const result = await build({
      ...COMMON,
      entryPoints: files.map((file) => ({ in: file, out: `cli/${path.basename(file, '.ts')}` })),
      outdir: out,
      // What only some need, like the MQTT client, is a file that is loaded when it is asked for.
      splitting: true,
      chunkNames: 'shared/[name]-[hash]',
      format: 'esm',
      // A process keeps the text of its program in memory. Lines are for the stacks of errors.
      minifyWhitespace: true,
      lineLimit: 100,
      plugins: [
        otherCommands,
        serialPortFile,
        nodesOwnModules,
        page.plugin,
        ...(files.includes(SERVER) ? [wholePeer] : []),
      ],
      // Packages in the old format ask for Node's own modules in this way, and for no others.
      banner: { js: 'const require = process.getBuiltinModule;' },
    });
    results.push(result);
  }
  // The logger asks for it at once and without waiting, and on a terminal only.
  results.push(
    await build({
      ...COMMON,
      entryPoints: ['pino-pretty'],
      outfile: `${out}/shared/pino-pretty.cjs`,
      format: 'cjs',
    }),
  );
  // The lab starts these as processes, or loads them into its peers.
  results.push(
    await build({
      ...COMMON,
      entryPoints: ['node/lab/boards/programs/*.ts'],
      outdir: `${out}/lab/boards/programs`,
      format: 'esm',
    }),
  );
  results.push(await bundleSerialPort(out));
  const inputs = results.flatMap(({ metafile }) => Object.keys(metafile.inputs));
  // Part of the machine code.
  writeLicences(out, [...inputs, 'node_modules/node-addon-api/napi.h']);
  // npm may have linked it as the package's command, which is deploy/bin/picket.js now.
  fs.chmodSync(`${out}/cli/main.js`, 0o755);
}
