/** `picket dump` and `picket apply` with many znodes. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { DumpBench, NEEDS_TERMINAL } from '../../helpers/commands/dump-scenarios.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';

const COUNT = 10_000;
/** Ten times what a slow machine takes. */
const COMMAND_MS_MAX = 30_000;

describe('a large subtree', () => {
  const bench = new DumpBench(() => PicketEnsemble.start(1));

  it(
    'is created, changed, dumped and deleted in seconds, with progress',
    NEEDS_TERMINAL,
    async (t) => {
      const timed = async (progress: RegExp, ...args: string[]): Promise<void> => {
        const startMs = performance.now();
        const { code, output } = await bench.startOnTerminal(...args).awaitExit(COMMAND_MS_MAX);
        t.diagnostic(`${args[0]}: ${Math.round(performance.now() - startMs)} ms`);
        assert.equal(code, ExitCode.ok, output.slice(-1000));
        assert.match(output, progress);
      };
      const textOf = (value: string): string =>
        Array.from({ length: COUNT }, (_, i) => `n${COUNT + i}: ${value} ${i}\n`).join('');
      for (const value of ['first', 'second'])
        await timed(/Writing \d+ %/, 'apply', '/large', bench.save(textOf(value)), '--yes');
      await timed(/Reading \d+ %/, 'dump', '/large');
      assert.equal(await bench.dump('/large'), `.: ""\n${textOf('second')}`);
      await timed(/Writing \d+ %/, 'apply', '/large', bench.save('.: ""\n'), '--yes', '--delete');
      assert.deepEqual(await bench.client.getChildren('/large'), []);
    },
  );

  it('is not dumped if it could not be applied', async () => {
    await bench.create('/huge');
    for (let i = 0; i < 26; i += 1) await bench.create(`/huge/${i}`, '\0'.repeat(1_000_000));
    const { stdout, stderr } = await bench.run(ExitCode.rejected, 'dump', '/huge');
    assert.equal(stdout, '');
    assert.match(stderr, /exceeds 100000 znodes or 33554432 bytes/);
  });
});
