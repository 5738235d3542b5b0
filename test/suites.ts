/**
 * `npm run suite -- NAME [ARGUMENT...]` runs a test suite or a benchmark that `npm test` leaves
 * out. Without a name it lists them.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { TESTS_DIR } from './helpers/runner/test-files.ts';

interface Suite {
  readonly about: string;
  /**
   * Programs below `test`, with arguments, run in order. The last also gets the user's arguments.
   */
  readonly steps: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

const INSTALL = 'helpers/interop/install';

const SUITES: Readonly<Record<string, Suite>> = {
  slow: {
    about: 'simulations, lab runs and the longest tests with real processes (in CI)',
    steps: ['sim/main --first 7 --seeds 44 --seconds 20', 'run --slow'],
  },
  interop: {
    about:
      'ZooKeeper, its clients, browsers, packages and playbooks (in CI; installs with apt-get)',
    steps: [INSTALL, 'run --interop'],
  },
  'interop-3.8': {
    about: "the main interop tests with Debian's ZooKeeper 3.8, Curator and kazoo",
    steps: [
      INSTALL,
      `run --interop admin-server apache bad-records curator differential kazoo migrate mixed
        quorum-wire zkcli`,
    ],
    env: { PICKET_ZOOKEEPER: '3.8' },
  },
  ecosystem: {
    about: 'interop, interop-3.8, and applications such as Kafka, also on ZooKeeper as the control',
    steps: ['suites interop', 'suites interop-3.8', `${INSTALL} kafka`, 'run --interop ecosystem/'],
  },
  install: {
    about: 'installs the software that the interop tests need [NAME...]',
    steps: [INSTALL],
  },
  'interop-kills': {
    about: 'recipes, clients and Patroni while the leader is killed repeatedly; 10 minutes',
    steps: [INSTALL, 'run --interop kills'],
    env: { PICKET_KILLS: '4' },
  },
  differential: {
    about: 'random requests to Picket and ZooKeeper [--ops N --seed S --ensemble --reconfig]',
    steps: ['differential/main'],
  },
  recovery: {
    about: '`picket recover` with several survivors, after reconfigurations, and with new disks',
    steps: ['integration/membership/recover.long'],
  },
  'interrupted-recovery': {
    about: '`picket recover`, killed before each of its file operations',
    steps: ['integration/membership/interrupted-recovery.long'],
  },
  doctor: {
    about: 'picket doctor on broken boards in network namespaces (needs root, iptables, faketime)',
    steps: ['integration/cli/doctor.long'],
  },
  durability: {
    about: '100,000 acknowledged writes while the leader is killed three times',
    steps: ['run replication/writes'],
    env: { PICKET_WRITES: '100000' },
  },
  long: {
    about: 'more simulator seeds of each kind, and seeded bugs that need many seeds; 10 minutes',
    steps: [
      'sim/main --first 7 --seeds 134 --seconds 20',
      'sim/main --first 4 --seeds 15 --seconds 40 --leaders',
      'sim/main --first 3 --seeds 16 --seconds 20 --cards',
      'sim/main --first 2 --seeds 32 --seconds 20 --relapses',
      'sim/main --first 2 --seeds 6 --seconds 8 --corrupted',
      'sim/main --first 13 --seeds 5 --boards',
      'sim/main --first 2 --seeds 24 --seconds 60 --hosts',
      'sim/main --first 1 --seeds 32 --seconds 20 --words',
      'sim/main --first 3 --seeds 40 --seconds 60 --members',
      `sim/bugs/main applied-when-proposed applied-wrongly-on-one-peer digests-not-compared
        amnesiac-acknowledges list-guards-only-after-its-commit uncommitted-tail-recovered
        container-deleted-over-a-create requests-prepared-against-the-past`,
      'run sim/failover replication/writes',
    ],
    env: { PICKET_FAILOVER_SEEDS: '6', PICKET_WRITES: '8000' },
  },
  bugs: {
    about: 'injects each seeded bug and checks that the simulator finds it [BUG...]',
    steps: ['sim/bugs/main'],
  },
  'recipe-bugs': {
    about: "seeds bugs in the library and checks that the recipes' checkers find them [BUG...]",
    steps: ['integration/library/recipes/bugs'],
  },
  lab: {
    about: 'servers in network namespaces under random faults; root [--minutes N --seed S --gap N]',
    steps: ['integration/lab/random-faults/main'],
  },
  'lab-bugs': {
    about: 'injects seeded bugs into real servers and checks that `picket lab` reports them',
    steps: ['sim/bugs/in-the-lab'],
  },
  'lab-kills': {
    about: 'kills `picket lab` at every step and checks that it leaves nothing behind; root',
    steps: ['integration/lab/killed/kills.long', 'integration/boards/supervised/lab --all'],
  },
  operator: {
    about: 'random maintenance and mistakes on real servers; root [--minutes N --first S --seed S]',
    steps: ['integration/operator/main'],
  },
  'operator-bugs': {
    about: 'removes safeguards and checks that the random operator notices; root [BUG...]',
    steps: ['integration/operator/bugs'],
  },
  security: {
    about: 'upgrades, TLS stages and key rotations under load, and other long security tests',
    steps: [
      INSTALL,
      'integration/security/mixed-ensembles.long',
      'integration/security/key-rotation.long',
    ],
  },
  'home-assistant': {
    about: "discovery and the manual's recipes in Home Assistant; root, micromamba, 10 minutes",
    steps: [
      `${INSTALL} homeAssistant mosquitto zookeeper`,
      'integration/mqtt/home-assistant/discovery.long',
    ],
  },
  reconfig: {
    about: 'reconfiguration under load, with other software, and in the simulator [--minutes N]',
    steps: [
      `${INSTALL} zookeeper kazoo curator`,
      ...programsIn('integration/membership'),
      'sim/main --reconfig --seeds 200 --seconds 20',
    ],
  },
  supervised: {
    about: 'random faults of servers, host agents and the supervisor [--faults N --seed S]',
    steps: ['integration/boards/supervised/faults'],
  },
  mqtt: {
    about: "long MQTT tests, Node-RED, conda-forge's Mosquitto and MQTT 3.1.1; needs micromamba",
    steps: ['suites node-red', `${INSTALL} mosquitto condaMosquitto`, 'integration/mqtt/brokers'],
  },
  'mqtt-chaos': {
    about: 'MQTT while leaders are killed and the broker restarts [--minutes 10 --seed S]',
    steps: [`${INSTALL} mosquitto`, 'integration/mqtt/chaos/main'],
  },
  'node-red': {
    about: "the manual's flow in Node-RED",
    steps: [`${INSTALL} mosquitto nodeRed`, 'integration/mqtt/node-red.long'],
  },
  provisioning: {
    about: 'package and playbooks on boards with systemd; root, 2 hours [TRIAL --only PATTERN]',
    steps: ['provisioning/main'],
  },
  arm: {
    about: 'the arm64 package on an emulated board with 1 GB; root, QEMU [PAGE-KIB...]',
    steps: [`${INSTALL} boards qemu`, 'provisioning/arm/main'],
  },
  containers: {
    about: 'the container image and its Compose files under podman; root, 10 minutes',
    steps: [
      `${INSTALL} podman zookeeper packaging`,
      'integration/packaging/containers/podman.long',
    ],
  },
  alerts: {
    about: 'the alert rules and the dashboard in Prometheus, with injected faults; root',
    steps: [
      `${INSTALL} prometheus mosquitto`,
      'run alert-rules',
      'integration/http/monitoring/alerts.long',
    ],
  },
  packages: {
    about: 'npm installs from git, and the three Debian packages under lintian and emulation',
    steps: [
      INSTALL,
      'integration/packaging/git-install.long',
      'integration/packaging/debian-release.long',
    ],
  },
  versions: {
    about: "unit and scenario tests and the library's guide on Node.js 20, 22 and 24 [PART...]",
    steps: ['integration/packaging/versions/run'],
  },
  windows: {
    about: 'the Windows commands; on Linux under Wine [PATH/node.exe]',
    steps: ['integration/packaging/windows/main'],
  },
  'bench-regression': {
    about: 'CPU and memory beside the last release',
    steps: ['bench/regression'],
  },
  'bench-observers': { about: 'read throughput with observers; root', steps: ['bench/observers'] },
  'bench-failover': { about: 'write outage when the leader fails', steps: ['bench/failover'] },
  'bench-unplug': {
    about: 'the same with host agents and supervisor',
    steps: ['integration/boards/supervised/gaps'],
  },
  'bench-tls': { about: 'cost of TLS between servers [--against COMMIT]', steps: ['bench/tls'] },
  'bench-waits': { about: 'latency caused by other clients', steps: ['bench/waits'] },
  'bench-endurance': { about: 'memory use under long, steady load', steps: ['bench/endurance'] },
  'bench-registry': { about: 'cost of service registry leases', steps: ['bench/registry'] },
  'bench-library': { about: 'the library beside other clients', steps: ['bench/library'] },
  'bench-page': { about: 'load time and cost of the web UI', steps: ['bench/page'] },
  'bench-mqtt': { about: 'speed and cost of the MQTT bridge', steps: ['bench/mqtt'] },
  screenshot: {
    about: 'redraws docs/web-ui.png [MINUTES]',
    steps: ['integration/http/screenshot'],
  },
  screenshots: {
    about: 'pictures of the web UI, for review',
    steps: ['integration/http/screenshots'],
  },
};

function programsIn(folder: string): string[] {
  const files = fs
    .readdirSync(path.join(TESTS_DIR, folder))
    .filter((it) => /^reconfig.*long\.js$/.test(it));
  return files.sort().map((file) => `${folder}/${path.basename(file, '.js')}`);
}

function list(): string {
  const rows = Object.entries(SUITES).map(([name, { about }]) => `  ${name.padEnd(16)} ${about}\n`);
  return `usage: npm run suite -- NAME [ARGUMENT...]\n\n${rows.join('')}`;
}

/** Returns the exit code of the first step that fails, or 0. */
function runSuite({ steps, env }: Suite, userArgs: readonly string[]): number {
  for (const [index, step] of steps.entries()) {
    const [program, ...args] = step.split(/\s+/);
    if (index === steps.length - 1) args.push(...userArgs);
    // Enable source maps only for these programs, because they slow down every process that a test
    // or benchmark starts.
    const flags = /^(sim|lab|differential|provisioning)\//.test(step)
      ? ['--enable-source-maps']
      : [];
    const file = path.join(TESTS_DIR, `${program}.js`);
    const { status } = spawnSync(process.execPath, [...flags, file, ...args], {
      stdio: 'inherit',
      env: { ...process.env, ...env },
    });
    if (status !== 0) return status ?? 1;
  }
  return 0;
}

const [name = '--help', ...userArgs] = process.argv.slice(2);
const suite = Object.hasOwn(SUITES, name) ? SUITES[name] : undefined;
if (suite !== undefined) {
  process.exitCode = runSuite(suite, userArgs);
} else if (name === '--help') {
  process.stdout.write(list());
} else {
  process.stderr.write(`unknown suite ${JSON.stringify(name)}\n${list()}`);
  process.exitCode = 2;
}
