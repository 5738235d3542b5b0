/** The manual's highly available service on Raspberry Pi 5 boards whose supplies fail. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { until } from '../../helpers/system/processes.ts';
import { ElectedService } from '../elected-service.ts';
import type { Board } from '../rig/board.ts';
import { addPi5, setFirmware } from '../rig/sensors.ts';
import { awaitOutput } from '../user-steps.ts';

const LOW = { volts: 4.55 };
const JOURNAL = 'journalctl -o cat -u scheduler';

const service = await ElectedService.start();
const { rig } = service;
after(() => service.stop());

test('the service is set up', async () => {
  await Promise.all(rig.boards.map(addPi5));
  await service.install();
  // A busy machine must not degrade a board.
  await restartServers(
    "printf 'picket.fault.%s=off\\n' pauses flushes memory >>/etc/picket/zoo.cfg",
  );
});

test('the program stays when all three supplies sag', async () => {
  const { board, token } = await service.awaitSettled();
  await Promise.all(rig.boards.map((it) => setFirmware(it, LOW)));
  for (const it of rig.boards) {
    const says = it.number === board ? /no healthy contender waits: .*4\.55 V/ : /standing back/;
    await awaitOutput(it, JOURNAL, says);
  }
  await observe(30_000);
  assert.equal((await service.awaitSettled()).token, token);
  // A restart makes a server forget its faults. The leader's board must recover first.
  await Promise.all(rig.boards.map((it) => setFirmware(it, {})));
  await restartServers('systemctl restart picket-host', rig.board(board));
  assert.equal((await service.awaitSettled()).token, token);
});

test('the program leaves an undervolted board, and moves once while that flaps', async (t) => {
  const old = await service.awaitSettled();
  const board = rig.board(old.board);
  const endMs = performance.now() + 600_000;
  await setFirmware(board, LOW);
  await awaitOutput(board, 'picket status || true', /4\.55 V/);
  const degradedMs = performance.now();
  const next = await service.awaitRun(old.token);
  t.diagnostic(`moved ${((next.atMs - degradedMs) / 1000).toFixed(1)} s after the degradation`);
  assert.notEqual(next.board, old.board);
  await awaitOutput(board, JOURNAL, /stepping down: the input voltage was 4\.55 V/);
  for (let isLow = false; performance.now() < endMs; isLow = !isLow) {
    await setFirmware(board, isLow ? LOW : {});
    await observe(30_000);
  }
  assert.equal((await service.awaitSettled()).token, next.token);
  assert.deepEqual(service.overlaps, []);
});

/** Resolves once the program has run for this long. */
async function observe(ms: number): Promise<void> {
  const endMs = performance.now() + ms;
  await until('heartbeats', 2 * ms, () => (service.heartbeats.at(-1)?.atMs ?? 0) > endMs);
}

async function restartServers(before: string, first?: Board): Promise<void> {
  for (const board of new Set([first ?? rig.board(1), ...rig.boards])) {
    await board.sh(`${before}; systemctl restart picket`);
    await service.awaitSettled();
  }
}
