/**
 * Packs the watchdog's shell scripts into one module. So every kind of installation has them, and
 * an upgrade cannot replace them under a running command.
 */
import fs from 'node:fs';

const SCRIPTS = { KILL_SCRIPT: 'kill-tree.sh', WATCHDOG_SCRIPT: 'watchdog.sh' };

/** Writes the module below `out`, and returns a plugin that resolves it for other bundles. */
export function bundleShellScripts(out, folder = 'node/tools/cli/script') {
  const lines = Object.entries(SCRIPTS).map(([name, file]) => {
    // A shell would take the carriage returns of a checkout on Windows for parts of words.
    const text = fs.readFileSync(`${folder}/${file}`, 'utf8').replaceAll('\r\n', '\n');
    return `export const ${name} = ${JSON.stringify(text)};\n`;
  });
  const contents = lines.join('');
  fs.mkdirSync(`${out}/tools/cli/script`, { recursive: true });
  fs.writeFileSync(`${out}/tools/cli/script/shell-scripts.js`, contents);
  return {
    name: 'shell-scripts',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /\/shell-scripts\.js$/ }, () => ({ path: 'all', namespace: 'shell' }));
      onLoad({ filter: /^all$/, namespace: 'shell' }, () => ({ contents }));
    },
  };
}
