/**
 * Runs the manual's commands in order on virtual boards. Requires Linux namespaces and the programs
 * that the manual uses.
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { describe, it } from 'node:test';
import { wrapInNewNetwork } from '../../../node/tools/lab/boards/virtual/network.ts';
import { SOFTWARE } from '../../helpers/interop/software.ts';
import { pages, portableBlocksOf, SETTING_UP } from '../../helpers/repository/pages.ts';
import { Program, SOURCE_MAPS } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { BOARDS } from './boards.ts';

const INSIDE = path.join(import.meta.dirname, 'inside.js');
const TIMEOUT_MS = 300_000;
const PID_NAMESPACE = ['unshare', '--pid', '--fork', '--mount-proc', '--kill-child'] as const;

/** Other programs that the manual uses, and their Debian packages. */
const PROGRAMS = { ip: 'iproute2', curl: 'curl', openssl: 'openssl' };

/** The reason to skip the suite, or undefined if it can run. */
function missing(): string | undefined {
  const programs = Object.entries(PROGRAMS).filter(([name]) => spawnSync(name).error !== undefined);
  const software = [SOFTWARE.mosquitto, SOFTWARE.kazoo].filter((it) => !it.isPresent());
  const packages = [...programs.map(([, name]) => name), ...software.flatMap((it) => it.packages)];
  if (packages.length > 0) return `apt-get install ${packages.join(' ')}`;
  const [program, ...args] = wrapInNewNetwork(1, [...PID_NAMESPACE, 'true']);
  return spawnSync(program, args).status === 0 ? undefined : 'namespaces are not available';
}

const withCommands = pages()
  .filter((page) => {
    return portableBlocksOf(page).some(
      ({ language, note }) => language === 'sh' && !/^not run/.test(note),
    );
  })
  .map(({ name }) => name);
/** The pages that assume a running ensemble. They run in one test, on the same ensemble. */
const together = withCommands.filter((name) => !SETTING_UP.flat().includes(name));

/** Each test has its own ensemble and mostly waits, so two can run concurrently. */
const options = { skip: missing() ?? false, concurrency: 2 };

describe("the manual's commands", options, () => {
  for (const names of [...SETTING_UP, together]) {
    it(`run as printed in ${names.join(', ')}`, { timeout: TIMEOUT_MS }, async () => {
      const dir = tempDir();
      const node = [process.execPath, ...SOURCE_MAPS, INSIDE, dir, ...names];
      const [program, ...args] = wrapInNewNetwork(BOARDS, [...PID_NAMESPACE, ...node]);
      await new Program(program, args).awaitSuccess(TIMEOUT_MS);
    });
  }
});
