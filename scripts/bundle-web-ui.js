/**
 * Bundles the web UI into one module that contains its files, already compressed. The module
 * becomes part of the server bundle, so a board never has to compress them.
 */
import fs from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';

const SOURCE = 'node/server/admin/web-ui/browser';
const TYPES = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/** Writes the module below `out`, and returns a plugin that resolves it for other bundles. */
export async function bundleWebUi(out) {
  const common = {
    entryNames: '[name]-[hash]',
    loader: { '.svg': 'file' },
    outdir: out,
    write: false,
    bundle: true,
    minify: true,
    // Browsers send an Origin header for ES modules, which looks cross-origin behind a proxy that
    // rewrites Host.
    format: 'iife',
    target: 'es2022',
    metafile: true,
    logLevel: 'warning',
  };
  // The overview loads this script after its first paint: see charts/load-plot.ts.
  const plot = await build({
    ...common,
    entryPoints: [`${SOURCE}/charts/plot.ts`],
    globalName: 'picketPlot',
  });
  const main = await build({
    ...common,
    entryPoints: ['main.tsx', 'style.css'].map((name) => `${SOURCE}/${name}`),
    define: { PLOT_SCRIPT: JSON.stringify(path.basename(plot.outputFiles[0].path)) },
  });
  const results = [main, plot];
  const outputs = results.flatMap(({ outputFiles }) => outputFiles);
  let html = fs.readFileSync(`${SOURCE}/index.html`, 'utf8');
  const files = outputs.map(({ path: file, contents }) => {
    const name = path.basename(file);
    const unhashed = name.slice(0, name.lastIndexOf('-')) + path.extname(name);
    html = html.replace(`"${unhashed}"`, `"${name}"`);
    return entryOf(name, path.extname(name), contents);
  });
  const all = JSON.stringify([entryOf('', '.html', html), ...files]);
  const contents = `export const BROWSER_FILES = ${all};\n`;
  fs.mkdirSync(`${out}/server/admin/web-ui`, { recursive: true });
  fs.writeFileSync(`${out}/server/admin/web-ui/browser-files.js`, contents);
  const plugin = {
    name: 'browser-files',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /\/browser-files\.js$/ }, () => ({ path: 'files', namespace: 'page' }));
      onLoad({ filter: /^files$/, namespace: 'page' }, () => ({ contents }));
    },
  };
  return { results, plugin };
}

export function entryOf(name, extension, contents) {
  const gzip = gzipSync(contents, { level: 9 }).toString('base64');
  return { name, type: TYPES[extension], gzip };
}
