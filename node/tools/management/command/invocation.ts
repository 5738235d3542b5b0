/**
 * Determines how the user invokes Picket here, so that commands in messages can be pasted: `picket`
 * if the PATH resolves that name to this program, `npx picket` in a folder where it is installed,
 * otherwise the path of its file. Never suggest `npx picket` elsewhere: npm would fetch an
 * unrelated package of that name.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { realPath } from '../../../common/formats/optional-files.ts';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { PACKAGE_DIR } from '../package-files.ts';

export interface InvocationContext {
  /** Null if the command must work in any directory. */
  readonly directory: string | null;
  /** The value of PATH. */
  readonly searchPath: string;
  /** The file that the `picket` symlink points to. */
  readonly program: string;
}

export function picketInvocation(context: InvocationContext = currentContext()): string {
  const program = realPath(context.program) ?? context.program;
  const folders = context.searchPath.split(path.delimiter).filter((it) => path.isAbsolute(it));
  // Ignore node_modules/.bin: npm adds it to the PATH only while it runs a script.
  const userFolders = folders.filter((it) => !it.endsWith(path.join('node_modules', '.bin')));
  const firstMatch = userFolders
    .map((it) => path.join(it, 'picket'))
    .find((it) => fs.existsSync(it));
  if (firstMatch !== undefined && realPath(firstMatch) === program) return 'picket';
  const { directory } = context;
  const npmFolder = directory && findNpmFolder(directory);
  if (npmFolder && realPath(`${npmFolder}/node_modules/.bin/picket`) === program)
    return 'npx picket';
  if (!program.endsWith('.js')) return shellQuote(program);
  return `node ${shellQuote(directory === null ? program : displayPath(program, directory))}`;
}

/** For a daemon, whose messages are read in other directories. */
export function absoluteInvocation(): string {
  return picketInvocation({ ...currentContext(), directory: null });
}

/** Returns the path relative to `directory` if it is inside it, otherwise unchanged. */
export function displayPath(file: string, directory = process.cwd()): string {
  const relative = path.relative(directory, file);
  return relative !== '' && !relative.startsWith('..') ? relative : file;
}

function currentContext(): InvocationContext {
  const { PATH: searchPath = '' } = process.env;
  // Only the Debian package has this launcher, which selects the Node.js binary.
  const launcher = path.join(PACKAGE_DIR, 'bin/picket');
  const program = fs.existsSync(launcher)
    ? launcher
    : path.join(PACKAGE_DIR, 'deploy/bin/picket.js');
  return { directory: process.cwd(), searchPath, program };
}

/** The folder where npm looks for commands: the nearest one with a package.json or node_modules. */
function findNpmFolder(directory: string): string {
  for (let folder = directory; ; folder = path.dirname(folder)) {
    const isFound = ['package.json', 'node_modules'].some((it) =>
      fs.existsSync(path.join(folder, it)),
    );
    if (isFound || folder === path.dirname(folder)) return folder;
  }
}
