/** Real servers and host agents on one UPS, on a machine of an unknown model. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { startHosts } from '../../helpers/boards/board-host.ts';
import { UpsServer } from '../../helpers/boards/ups-server.ts';
import { statusJson } from '../../helpers/commands/status-command.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const SIDS = [1, 2];
/** Faults are recorded only in a RAM file system. */
const TMPFS_DIR = '/dev/shm';
const skip = !fs.existsSync(TMPFS_DIR) && `needs ${TMPFS_DIR}`;
/** Longer than a waiting server takes to find that the others have no leader. */
const LEADER_PROBE_MS = 6000;
const WAIT_REASON = /UPS is nearly empty.*picket\.fault\.battery=degrade/;

test('servers stay down while their UPS is nearly empty, and report why', { skip }, async (t) => {
  const runtimeDir = fs.mkdtempSync(path.join(TMPFS_DIR, 'picket-ups-'));
  t.after(() => fs.rmSync(runtimeDir, { recursive: true, force: true }));
  const service = await UpsServer.start({ 'ups.status': 'OL', 'battery.charge': '31' });
  t.after(() => service.stop());
  const ensemble = await PicketEnsemble.start(SIDS.length, {
    config: [`picket.ups=board@127.0.0.1:${service.ups.port}`],
    env: { RUNTIME_DIRECTORY: runtimeDir },
    clientAddresses: true,
    wait: false,
  });
  t.after(() => ensemble.stop());
  const hosts = await startHosts(ensemble);
  t.after(() => Promise.all([...hosts.values()].map((host) => host.stop())));
  await ensemble.awaitServing();

  service.variables = { ...service.variables, 'ups.status': 'OB LB' };
  await until('all servers to halt', WAIT_MS, () =>
    SIDS.every((sid) => ensemble.exitCode(sid) === 26),
  );
  // One of them starts without its fault record, as after a reboot.
  const [record = ''] = fs.readdirSync(runtimeDir).filter((name) => name.startsWith('fault-'));
  fs.rmSync(path.join(runtimeDir, record));
  for (const sid of SIDS) await ensemble.restart(sid, false);
  await until('all servers to wait for the UPS', WAIT_MS, async () => {
    assert.equal(await ensemble.leader(), undefined, 'no leader is elected');
    const status = await statusJson(ensemble.server(1).clientPort).catch(() => null);
    const waiting = status?.boards.filter(({ reason, forMs }) => {
      return WAIT_REASON.test(reason) && (forMs ?? 0) >= LEADER_PROBE_MS;
    });
    return waiting?.length === SIDS.length;
  });
  for (const sid of SIDS) assert.doesNotMatch(ensemble.log(sid), /is rejoining the ensemble/);

  for (const sid of SIDS) {
    await ensemble.kill(sid);
    const file = path.join(ensemble.server(sid).dir, 'zoo.cfg');
    fs.appendFileSync(file, 'picket.fault.battery=degrade\n');
    await ensemble.restart(sid, false);
  }
  await ensemble.awaitServing();
});
