/** Compiles one TypeScript module as the build does, but without checking its types. */
import { transformSync } from 'esbuild';

const RELATIVE_IMPORT = /((?:from |import ?\(?)"\.[^"]*)\.ts"/g;

export function compileModule(text: string): string {
  const { code } = transformSync(text, {
    loader: 'ts',
    target: 'es2023',
    tsconfigRaw: { compilerOptions: { useDefineForClassFields: false } },
  });
  return code.replace(RELATIVE_IMPORT, '$1.js"');
}
