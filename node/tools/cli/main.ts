#!/usr/bin/env node
/**
 * Entry point of the `picket` command. Each subcommand is loaded on demand, so that a shell command
 * does not load the server's code. Commands print a message with a remedy rather than a stack trace
 * wherever possible, and each exit code has exactly one meaning.
 */
import process from 'node:process';

const args = process.argv.slice(2);
const command = args.slice(0, -1).join(' ');
const file = args.at(-1) ?? '';
// The usual daemon invocations bypass the option parser, which would otherwise stay in memory. If
// the last argument does not look like a path, it may be an option, possibly with a pasted
// typographic dash, so it needs the parser.
const isFile = /^[\w./]/.test(file);

if (isFile && command === 'server') {
  const { runServer } = await import('./daemon/server-command.ts');
  process.exitCode = await runServer(file);
} else if (isFile && (command === 'host' || command === 'host --watch')) {
  const { runHost } = await import('./daemon/host-command.ts');
  process.exitCode = await runHost(file, { watch: command !== 'host' });
} else {
  const { runCommandLine } = await import('./run-command-line.ts');
  await runCommandLine(args);
}
