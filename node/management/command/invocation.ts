/**
 * Determines how the user invokes Picket here, so that commands in messages can be pasted: `picket`
 * if the PATH resolves that name to this program, `npx picket` in a folder where it is installed,
 * otherwise the path of its file. Never suggest `npx picket` elsewhere: npm would fetch an
 * unrelated package of that name.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { realPath } from '../../formats/optional-files.ts';
import { shellQuote } from '../../formats/shell-quote.ts';
import { PACKAGE_DIR } from '../package-files.ts';

const SUBCOMMANDS =
  'server|host|check|status|spare|power|board|up|cli|bench|import|export|log|lab|mqtt|members|' +
  'set-aside|certs|recover|backup|restore|doctor|init|invite|join|leave|restart|config|user';

export interface InvocationContext {
  readonly directory: string;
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
  const localBin = path.join(findNpmFolder(context.directory), 'node_modules/.bin/picket');
  if (realPath(localBin) === program) return 'npx picket';
  if (!program.endsWith('.js')) return shellQuote(program);
  return `node ${shellQuote(displayPath(program, context.directory))}`;
}

/** Rewrites each `picket` command in `text` to the form that works here. */
export function withPicketInvocation(text: string): string {
  return text.replace(new RegExp(`(?<![\\w/.-])picket (?=(?:${SUBCOMMANDS})\\b)`, 'g'), () => {
    return `${picketInvocation()} `;
  });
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
