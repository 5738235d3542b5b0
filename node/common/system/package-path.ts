/** Locates the files of the installed package, such as its bundles and workers. */
import { fileURLToPath } from 'node:url';

/** `name` is relative to the package's root. */
export function packagePath(name: string): string {
  // Compiled modules and bundles lie at different depths below `dist`.
  const root = import.meta.url.slice(0, import.meta.url.lastIndexOf('/dist/') + 1);
  return fileURLToPath(root + name);
}
