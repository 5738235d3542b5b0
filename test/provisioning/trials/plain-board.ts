/**
 * Raspberry Pi 5 boards with the sensor loop instead of the full host agent. Boards 1 to 3 form a
 * new ensemble, while board 4 is upgraded from the last release on its own. Within each of the two
 * suites, every test continues from the state that the previous one left.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { after, describe, it } from 'node:test';
import type { DoctorReport } from '../../../node/tools/cli/doctor/examination.ts';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { LAST_RELEASE } from '../../helpers/apache/released.ts';
import { Tasmota } from '../../helpers/relays/network-devices.ts';
import { until } from '../../helpers/system/processes.ts';
import type { Board } from '../rig/board.ts';
import { addPi5, setFirmware } from '../rig/sensors.ts';
import { assertAgent, readUnitProperty, waitForStatus } from '../service.ts';
import { Site, WAIT_MS } from '../site.ts';
import { awaitOutput, withInvitation } from '../user-steps.ts';

const CONFIG = '/etc/picket/zoo.cfg';
const UNITS = ['picket', 'picket-host'];
const WATCHDOG_US = 30_000_000;
/** A busy machine must not degrade a board. */
const IGNORE_LOAD = `printf 'picket.fault.%s=off\\n' pauses flushes memory >>${CONFIG}
  systemctl restart picket`;
const RECORD_EXIT = `mkdir -p /run/systemd/system/picket.service.d
  printf '%s\\n' [Service] 'ExecStopPost=printenv EXIT_STATUS' >$_/exit.conf
  systemctl daemon-reload`;
const LOW_VOLTAGE = /input voltage.*4\.55 V/;
const THROTTLED = /the firmware throttled the processor/;

const site = await Site.start({ boards: 4 });
const { rig } = site;
await site.addReleasePackage(LAST_RELEASE);
await Promise.all(rig.boards.map(addPi5));

describe('a plain board', { concurrency: 2 }, () => {
  after(() => rig.stop());
  describe('in a new ensemble', { concurrency: 1 }, defineEnsembleTests);
  describe('from the last release', { concurrency: 1 }, () => defineUpgradeTests(rig.board(4)));
});

function defineEnsembleTests(): void {
  const [first, second, third] = [rig.board(1), rig.board(2), rig.board(3)];
  const boards = [first, second, third];

  it('runs one Node.js process and no systemd-notify after init or join', async () => {
    await Promise.all(boards.map((board) => install(board, packageVersion())));
    await withInvitation(first, 'sudo picket init', async (join) => {
      for (const board of [second, third]) await board.shAsUser(join);
    });
    await site.runOnAll(IGNORE_LOAD, boards);
    await assertAgent('loop', boards);
    for (const board of boards) {
      await awaitOutput(board, 'sudo find /proc/[0-9]*/exe -lname "*/node" | wc -l', /^1$/m);
      assert.doesNotMatch(await board.sh('ps -o args -u picket'), /systemd-notify/);
    }
  });

  it('has hardware details in picket status', () => awaitHardwareDetails(first));

  it('acts on the firmware and feeds the watchdogs after a daemon-reexec', async () => {
    const leader = await site.leader(boards);
    const [throttled = first, healthy = first] = boards.filter((it) => it !== leader);
    const pids = await Promise.all(boards.map(readPids));
    await site.runOnAll('systemctl daemon-reexec', boards);
    await setFirmware(leader, { volts: 4.55 });
    await setFirmware(throttled, { flags: 0x50005 });
    await Promise.all([
      ...boards.map(outliveWatchdogs),
      awaitFault(leader, LOW_VOLTAGE),
      awaitFault(throttled, THROTTLED),
    ]);
    await awaitOutput(leader, 'systemctl show --value -p StatusText picket', /^Following/);
    assert.deepEqual(await Promise.all(boards.map(readPids)), pids);
    await awaitOutput(healthy, 'picket status || true', /^Degraded/);
    // A restart makes a server forget its faults.
    await Promise.all(boards.map((board) => setFirmware(board, {})));
    await site.runOnAll('systemctl restart picket-host picket', [leader, throttled]);
  });

  it('is restarted by systemd if its server is suspended, or its loop is killed', async () => {
    await site.leader(boards);
    await third.sh('systemctl kill --kill-whom=main -s STOP picket');
    await first.sh('systemctl kill --kill-whom=main -s KILL picket-host');
    await awaitOutput(first, 'journalctl -u picket-host', /'signal'.*the sensor loop is up/s);
    await awaitOutput(third, 'journalctl -u picket', /Watchdog timeout.*picket is up/s);
    await assertAgent('loop', boards);
    await awaitHardwareDetails(third);
  });

  const targets = UNITS.flatMap((unit) => [unit, `--kill-whom=main ${unit}`]);
  for (const [index, target] of targets.entries()) {
    it(`halts after systemctl kill -s PWR ${target}`, async () => {
      const board = rig.board((index % boards.length) + 1);
      await site.leader(boards);
      const [, host] = await readPids(board);
      await board.sh(`${RECORD_EXIT}; systemctl kill -s PWR ${target}`);
      await waitForStatus(board, /^Not voting; waiting for the board to recover: SIGPWR/);
      const exitCodes = await board.sh("journalctl -o cat -u picket | grep -x '[0-9]\\+'");
      assert.match(exitCodes, /^(26\n)+$/);
      assert.equal((await readPids(board))[1], host);
      await board.sh('picket board --clear');
    });
  }

  it('runs the full agent while config set has given it a relay', async (t) => {
    const plug = new Tasmota();
    plug.host = plug.ownAddress = (await first.shAsUser('echo $SSH_CLIENT')).split(' ')[0] ?? '';
    await plug.reconnect();
    t.after(() => plug.stop());
    await site.leader(boards);
    await site.runOnAll(`picket config set picket.power.3=tasmota,url=${plug.url}`, boards);
    await assertAgent('full', boards);
    await awaitOutput(first, 'picket status', /^Healthy/);
    await Promise.all([
      first.sh('picket power off 3 --now'),
      until('the plug to turn off', WAIT_MS, () => !plug.isOn).then(() => third.cutPower()),
    ]);
    await Promise.all([
      first.sh('picket power on 3'),
      until('the plug to turn on', WAIT_MS, () => plug.isOn).then(() => third.powerOn()),
    ]);
    await site.leader(boards);
    await site.runOnAll('picket config unset picket.power.3', boards);
    await assertAgent('loop', boards);
  });
}

function defineUpgradeTests(board: Board): void {
  async function assertWorks(agent: 'loop' | 'full'): Promise<void> {
    await assertAgent(agent, [board]);
    await awaitHardwareDetails(board);
  }

  async function switchTo(version: string): Promise<void> {
    await install(board, version);
    await board.sh('picket restart --force');
    for (const report of await site.reports([board])) assert.ok(report.version.includes(version));
  }

  async function readAgentFindings(): Promise<DoctorReport['findings']> {
    const report: DoctorReport = JSON.parse(await board.sh('picket doctor --json || true'));
    return report.findings.filter(({ code }) => code === 'host-agent');
  }

  it('keeps the full agent after the upgrade, which reports the same faults', async () => {
    await install(board, LAST_RELEASE.version);
    await withInvitation(board, 'sudo picket init', async () => undefined);
    await board.sh('picket config unset picket.host.agent --force');
    await board.sh(IGNORE_LOAD);
    await switchTo(packageVersion());
    await assertWorks('full');
    await setFirmware(board, { volts: 4.55, flags: 0x50005 });
    await Promise.all([awaitFault(board, LOW_VOLTAGE), awaitFault(board, THROTTLED)]);
    await setFirmware(board, {});
  });

  it('has its suspended server killed by the full agent, before the watchdog', async () => {
    await board.sh('systemctl kill --kill-whom=main -s STOP picket');
    await awaitOutput(board, 'journalctl -u picket', /result 'signal'.*picket is up/s);
  });

  it('changes to the sensor loop with one setting', async () => {
    await board.sh('picket config set picket.host.agent=auto --force');
    await assertWorks('loop');
    assert.deepEqual(await readAgentFindings(), []);
  });

  it('is told by doctor to restart picket-host after a hand edit', async () => {
    await board.sh(`echo picket.ups=ups@localhost >>${CONFIG}`);
    const [finding] = await readAgentFindings();
    assert.match(finding?.text ?? '', /at the next restart/);
    await board.shAsUser(finding?.remedy ?? '');
    await assertWorks('full');
    assert.deepEqual(await readAgentFindings(), []);
    await board.sh('picket config unset picket.ups --force');
    await assertWorks('loop');
  });

  it('is told by doctor how to start a picket-host that is stopped or masked', async () => {
    for (const [change, text] of [
      ['systemctl stop picket-host', /picket-host has stopped/],
      ['systemctl mask --now picket-host', /picket-host has stopped/],
      [
        'systemctl mask --now picket-host; picket config set picket.ups=ups@localhost --force',
        /no host agent is running/,
      ],
    ] as const) {
      await board.sh(change);
      const [finding] = await readAgentFindings();
      assert.match(finding?.text ?? '', text);
      await board.shAsUser(finding?.remedy ?? '');
      assert.deepEqual(await readAgentFindings(), []);
    }
    await board.sh('picket config unset picket.ups --force');
    await assertWorks('loop');
  });

  it('keeps the sensor loop through a rollback and the next upgrade', async () => {
    await switchTo(LAST_RELEASE.version);
    await assertWorks('loop');
    await switchTo(packageVersion());
    await assertWorks('loop');
  });
}

async function install(board: Board, version: string): Promise<void> {
  const name = `picket_${version}_${process.arch === 'arm64' ? 'arm64' : 'amd64'}.deb`;
  await board.put(path.join(rig.dir, 'packages', name), '/srv/picket.deb');
  await board.sh('dpkg -i /srv/picket.deb');
}

function readPids(board: Board): Promise<string[]> {
  return Promise.all(UNITS.map((unit) => readUnitProperty(board, 'MainPID', unit)));
}

function awaitHardwareDetails(board: Board): Promise<void> {
  return awaitOutput(board, 'picket status --facts || true', /^(?!.*no hardware details).* GB \(/s);
}

function awaitFault(board: Board, reason: RegExp): Promise<void> {
  return awaitOutput(board, 'journalctl -o cat -u picket | grep "transfers leadership"', reason);
}

/** Resolves when both services have fed their watchdog for longer than its interval. */
async function outliveWatchdogs(board: Board): Promise<void> {
  const outlive = async (unit: string): Promise<void> => {
    const readFedUs = () =>
      readUnitProperty(board, 'WatchdogTimestampMonotonic', unit).then(Number);
    const startUs = await readFedUs();
    const hasOutlived = async () => (await readFedUs()) > startUs + WATCHDOG_US;
    await until(`${unit} on ${board.name} to feed its watchdog`, WAIT_MS, hasOutlived, 3000);
  };
  await Promise.all(UNITS.map(outlive));
}
