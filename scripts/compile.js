/**
 * Compiles each changed TypeScript module into `dist`, on its own and without a type check. A
 * compiled file ends with the hash of its source, so it cannot pass for current after an
 * interrupted or concurrent build.
 */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';

const OPTIONS = {
  loader: 'ts',
  target: 'es2023',
  sourcemap: 'external',
  sourcesContent: false,
  tsconfigRaw: { compilerOptions: { useDefineForClassFields: false, verbatimModuleSyntax: true } },
};
/** As esbuild prints them. The replacement has the same length, so the source map stays valid. */
const RELATIVE_IMPORT = /((?:^(?:import|export|\})(?: .*)? |\bimport\(\s*)"\.[^"\n]*)\.ts"/gm;
/** The folders of `dist` that bundle.js fills. */
const BUNDLES = /^node\/(cli|shared|lab|log|replica)\//;

/**
 * `sources` maps paths to contents, and `toolsHash` covers all else that affects the output.
 * Returns false after printing any syntax errors.
 */
export async function compile(sources, toolsHash) {
  const modules = [...sources.keys()].filter((it) => /(?<!\.d)\.ts$/.test(it));
  removeOrphans(new Set(modules));
  const errors = [];
  await Promise.all(
    modules.map((file) =>
      compileIfChanged(file, sources.get(file), toolsHash).catch((error) => {
        if (error.errors === undefined) throw error;
        for (const { text, location } of error.errors)
          errors.push(`${file}:${location?.line}:${location?.column + 1}: ${text}\n`);
      }),
    ),
  );
  process.stderr.write(errors.sort().join(''));
  return errors.length === 0;
}

async function compileIfChanged(file, source, toolsHash) {
  const out = `dist/${file.replace(/ts$/, 'js')}`;
  const hash = createHash('sha1').update(toolsHash).update(source).digest('hex');
  const ending = `// source ${hash}\n//# sourceMappingURL=${path.basename(out)}.map\n`;
  if (fs.existsSync(out) && fs.readFileSync(out, 'utf8').endsWith(ending)) return;
  const { transform } = await import('esbuild');
  const sourcefile = path.posix.relative(path.posix.dirname(out), file);
  const { code, map } = await transform(source, { ...OPTIONS, sourcefile });
  fs.mkdirSync(path.dirname(out), { recursive: true });
  replaceFile(`${out}.map`, map);
  replaceFile(out, code.replace(RELATIVE_IMPORT, '$1.js"') + ending);
}

/** Another run may be loading the file. */
function replaceFile(file, text) {
  fs.writeFileSync(`${file}.${process.pid}`, text);
  fs.renameSync(`${file}.${process.pid}`, file);
}

/** Apart from the bundles, only compiled modules have a source map. */
function removeOrphans(modules) {
  if (!fs.existsSync('dist')) return;
  for (const name of fs.readdirSync('dist', { recursive: true })) {
    const [, stem] = /^(.*)\.js\.map$/.exec(name.replaceAll(path.sep, '/')) ?? [];
    if (stem === undefined || modules.has(`${stem}.ts`) || BUNDLES.test(stem)) continue;
    for (const ending of ['js', 'js.map']) fs.rmSync(`dist/${stem}.${ending}`, { force: true });
  }
}
