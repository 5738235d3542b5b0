/** The sources as a user of Windows may have them: with CRLF, and without git, modes or links. */
import { isUtf8 } from 'node:buffer';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { run } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const TIMEOUT_MS = 10 * 60_000;

export class SourceArchive {
  readonly dir = path.join(tempDir(), 'my picket');

  static async install(): Promise<SourceArchive> {
    const source = new SourceArchive();
    await source.copySources('\r\n');
    await source.npm(['ci', '--prefer-offline', '--no-audit']);
    return source;
  }

  /** Also makes the changelog that of a release. */
  async copySources(lineEnd: string): Promise<void> {
    const names = await run('git', ['ls-files', '-co', '--exclude-standard'], { cwd: REPO_DIR });
    for (const name of names.trimEnd().split('\n')) {
      const bytes = fs.readFileSync(path.join(REPO_DIR, name));
      const file = path.join(this.dir, name);
      fs.mkdirSync(path.dirname(file), { recursive: true });
      fs.writeFileSync(file, isUtf8(bytes) ? `${bytes}`.replace(/\r?\n/g, lineEnd) : bytes);
    }
    this.edit('CHANGELOG.md', /^## .*/m, `## ${packageVersion()} - 2026-01-31`);
  }

  edit(name: string, pattern: RegExp, replacement: string): void {
    const file = path.join(this.dir, name);
    fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace(pattern, replacement));
  }

  /** Runs npm with only Node.js, npm and `tools` on the PATH. */
  async npm(args: readonly string[], tools: readonly string[] = []): Promise<string> {
    const bin = tempDir();
    fs.symlinkSync(process.execPath, path.join(bin, 'node'));
    for (const name of ['npm', ...tools]) {
      const file = await run('sh', ['-c', 'command -v "$0"', name]);
      fs.symlinkSync(file.trim(), path.join(bin, name));
    }
    // npm itself starts each script through the system's shell.
    const env = { PATH: bin, npm_config_script_shell: '/bin/sh' };
    return await run(path.join(bin, 'npm'), args, { cwd: this.dir, env, timeoutMs: TIMEOUT_MS });
  }
}
