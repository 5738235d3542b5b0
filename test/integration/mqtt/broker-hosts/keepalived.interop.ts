/** Broker failover on hosts whose keepalived already moves the address of a DNS service. */
import assert from 'node:assert/strict';
import { fullRunTest, interopTest } from '../../../helpers/interop/harness.ts';
import { REPO_DIR } from '../../../helpers/servers/picket.ts';
import { run, until } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';
import { FLOATING, Host, WAIT_MS } from './host.ts';

const NEEDS = ['mosquitto', 'keepalived'] as const;
const DNS = '192.168.1.53';
const MAIN = '/etc/keepalived/keepalived.conf';
const FAILOVER = { floating_address: FLOATING };
const RELEASE_0_4_0 = 'eccf50df';

/** It uses VRRP 2, the default. The file's last line has no line break. */
function dnsConfig(priority: number, routerId = 53): string {
  return `vrrp_instance dns {\n interface eth0\n virtual_router_id ${routerId}
 priority ${priority}\n virtual_ipaddress {\n  ${DNS}/32\n }\n}`;
}

async function holdersOf(address: string, hosts: readonly Host[]): Promise<Host[]> {
  const holds = await Promise.all(hosts.map((it) => it.holds(address)));
  return hosts.filter((_, index) => holds[index]);
}

function awaitHolder(address: string, host: Host): Promise<boolean> {
  return until(`a holder of ${address}`, WAIT_MS, () => host.holds(address), 200);
}

/** The states that an instance has entered, in order. */
async function statesOf(instance: string, host: Host): Promise<string[]> {
  const log = await host.sh('cat /run/keepalived.log');
  const entries = log.matchAll(new RegExp(`\\(${instance}\\) Entering (\\w+) STATE`, 'g'));
  return Array.from(entries, ([, state = '']) => state);
}

/** A standby that cannot read the holder's advertisements takes over within this time. */
async function assertOnlyHolder(address: string, holder: Host, other: Host): Promise<void> {
  await assert.rejects(until('a second holder', 4000, () => other.holds(address), 200));
  assert.ok(await holder.holds(address));
}

/** Only the first host becomes a broker, so a global setting would differ between the two. */
async function addBesideDns(add: (host: Host) => Promise<unknown>) {
  const hosts = await Host.startPair();
  const [broker, other] = hosts;
  await broker.write(MAIN, dnsConfig(200));
  await other.write(MAIN, dnsConfig(100));
  for (const it of hosts) await it.sh('systemctl start keepalived');
  await awaitHolder(DNS, broker);
  const statesOfDns = () => Promise.all(hosts.map((it) => statesOf('dns', it)));
  const before = await statesOfDns();
  await add(broker);
  await awaitHolder(FLOATING, broker);
  const assertDnsUndisturbed = async () => {
    await assertOnlyHolder(DNS, broker, other);
    assert.deepEqual(await statesOfDns(), before);
  };
  await assertDnsUndisturbed();
  return { broker, assertDnsUndisturbed };
}

interopTest("the manual's steps leave another instance alone", NEEDS, async () => {
  await addBesideDns((host) => host.followManual());
});

fullRunTest('the role comes and goes, and leaves another instance alone', NEEDS, async () => {
  const { broker, assertDnsUndisturbed } = await addBesideDns((it) => it.runRole(FAILOVER));
  assert.deepEqual(await broker.runRole(FAILOVER), []);
  await broker.runRole({ floating_address: '192.168.1.51' });
  await awaitHolder('192.168.1.51', broker);
  await broker.runRole({});
  await assertDnsUndisturbed();
  assert.doesNotMatch(await broker.sh('ip address'), /192\.168\.1\.5[01]/);
  assert.equal(await broker.sh('cat /etc/keepalived/*'), `${dnsConfig(200)}\n`);
});

fullRunTest("one host's global settings do not break failover", NEEDS, async () => {
  const [first, second] = await Host.startPair();
  const globals =
    'vrrp_strict\nvrrp_mcast_group4 224.0.0.99\nenable_script_security\nscript_user nobody';
  await first.write(MAIN, `global_defs {\n${globals}\n}\n${dnsConfig(200)}`);
  await first.sh('systemctl start keepalived');
  await first.runRole(FAILOVER);
  const restarts = () => first.sh('grep -c running /run/mosquitto.log');
  await second.runRole(FAILOVER);
  await until(
    'a standby',
    WAIT_MS,
    async () => (await statesOf('picket_broker', second)).includes('BACKUP'),
    200,
  );
  await assertOnlyHolder(FLOATING, first, second);
  await second.sh(`mosquitto_pub -h ${FLOATING} -u picket -P PASSWORD -t a -n`);
  assert.ok(Number(await restarts()) > 1, 'taking the address empties the broker');
  await first.sh('systemctl stop mosquitto');
  await awaitHolder(FLOATING, second);
  assert.deepEqual(await holdersOf(DNS, [first, second]), [first]);
});

fullRunTest('hosts that 0.4.0 has set up are converted without a move', NEEDS, async () => {
  const released = tempDir();
  const prefix = 'ansible_collections/picket/cluster/';
  const archive = `git -C "$0" archive --prefix ${prefix} ${RELEASE_0_4_0}:ansible`;
  await run('sh', ['-c', `${archive} | tar -xC "$1"`, REPO_DIR, released]);
  const hosts = await Host.startPair();
  const [holder, standby] = hosts;
  for (const it of hosts) await it.runRole(FAILOVER, released);
  await until(
    'a standby',
    WAIT_MS,
    async () => (await statesOf('picket_broker', standby)).includes('BACKUP'),
    200,
  );
  const moves = () =>
    Promise.all(
      hosts.map(async (it) =>
        (await statesOf('picket_broker', it)).filter((state) => state !== 'BACKUP'),
      ),
    );
  const before = await moves();
  for (const it of hosts) {
    await it.runRole(FAILOVER);
    await assertOnlyHolder(FLOATING, holder, standby);
    assert.doesNotMatch(await it.sh(`cat ${MAIN}`), /global_defs|vrrp_instance/);
  }
  assert.deepEqual(await moves(), before);
  await holder.runRole({});
  await awaitHolder(FLOATING, standby);
  assert.equal(await holder.sh('ls /etc/keepalived'), '');
});

fullRunTest('a clash with another instance changes nothing', NEEDS, async () => {
  const [host] = await Host.startPair();
  const main = 'include conf.d/*.conf\r\n';
  await host.write(MAIN, main);
  for (const [config, options, message] of [
    [dnsConfig(200, 50), FAILOVER, /router ID 50 .* set picket_broker_router_id/],
    [dnsConfig(200), { floating_address: DNS, router_id: '7' }, /which .*keepalived.conf uses/],
    [dnsConfig(200).replace('dns', 'picket_broker'), FAILOVER, /set up by hand/],
    [dnsConfig(200), FAILOVER, /keepalived is stopped/],
  ] as const) {
    await host.write('/etc/keepalived/conf.d/dns.conf', config);
    await assert.rejects(host.runRole(options), message);
  }
  assert.equal(await host.sh('ls /etc/mosquitto/conf.d'), '');
  await host.write('/etc/keepalived/conf.d/dns.conf', dnsConfig(200, 50));
  await assert.rejects(host.followManual(), /already uses virtual_router_id 50/);
  assert.equal(await host.sh(`cat ${MAIN}`), main);
});
