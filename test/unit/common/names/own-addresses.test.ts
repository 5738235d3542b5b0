/** The choice of the address that other boards are told to use. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rankAddresses } from '../../../../node/common/names/own-addresses.ts';

/** Each entry is `INTERFACE CIDR`, optionally with `via GATEWAY METRIC` or `tunnel`. */
function rank(entries: readonly string[], peers: readonly string[] = []): string[] {
  const fields = entries.map((it) => it.split(' '));
  const all = fields.map(([name = '', cidr = '', kind]) => {
    const mac = kind === 'tunnel' ? '00:00:00:00:00:00' : 'b8:27:eb:00:00:01';
    return { name, cidr, mac, address: cidr.replace(/\/.*/, '') };
  });
  const routes = fields.flatMap(([name, , kind, gateway = '', metric = 0]) => {
    const hex = Buffer.from(gateway.split('.').map(Number).reverse()).toString('hex');
    return kind === 'via' ? `${name}\t00000000\t${hex}\t0003\t0\t0\t${metric}\t00000000\t0\n` : [];
  });
  return rankAddresses(all, routes.join(''), peers).map(({ address }) => address);
}

const LAN = 'eth0 192.168.1.11/24';
const WIFI = 'wlan0 192.168.2.11/24 via 192.168.2.1 600';

test('omits the networks of containers and virtual machines', () => {
  for (const name of ['docker0', 'br-0123456789ab', 'veth1a2b', 'virbr0', 'cni0', 'flannel.1'])
    assert.deepEqual(rank([`${name} 172.17.0.1/16`, LAN]), ['192.168.1.11'], name);
  assert.deepEqual(rank(['eth0 fe80::1/64', 'docker0 172.17.0.1/16']), []);
});

const PREFERENCES: Record<string, [better: string, worse: string]> = {
  'a LAN to a VPN with the default route': [LAN, 'tap0 10.8.0.2/24 via 10.8.0.1'],
  'Wi-Fi to Tailscale': ['wlan0 192.168.2.11/24', 'tailscale0 100.64.0.1/32'],
  'a LAN to a tunnel with any name': ['lan 192.168.1.11/24', 'enterprise 10.8.0.2/24 tunnel'],
  'Wi-Fi to link-local Ethernet': [WIFI, 'eth0 169.254.3.4/16'],
  'link-local Ethernet to a VPN': ['eth0 169.254.3.4/16', 'wg0 10.8.0.2/24'],
  'IPv4 to IPv6': [WIFI, 'eth0 fd00::1/64'],
  'its own address to a floating one': [LAN, 'eth0 192.168.1.50/32'],
  'its own address to a labeled one': [LAN, 'eth0:vip 192.168.1.50/24'],
  "the gateway's subnet to another": [`${LAN} via 192.168.1.1`, 'eth0 10.0.0.50/24'],
  'a LAN on a bridge to an unknown bridge': ['br0 192.168.1.11/24', 'apps 172.18.0.1/16'],
  'Wi-Fi to an unknown bridge': ['wlan0 192.168.2.11/24', 'apps 172.18.0.1/16'],
  "a LAN in Docker's range": ['eth0 172.17.0.5/16', 'docker0 192.168.0.1/20'],
  'any interface with the default route': ['veth0 10.0.0.2/24 via 10.0.0.1', LAN],
  'Ethernet to Wi-Fi with the default route': [LAN, WIFI],
  'the lower metric': [`${LAN} via 192.168.1.1 100`, 'eth1 10.0.0.2/24 via 10.0.0.1 101'],
};

for (const [title, [better, worse]] of Object.entries(PREFERENCES)) {
  test(`prefers ${title}`, () => {
    assert.deepEqual(rank([worse, better]).slice(0, 1), rank([better]));
    assert.equal(rank([better]).length, 1);
  });
}

test('prefers the network of another member, but not of one on this machine', () => {
  const all = [LAN, WIFI, 'docker0 172.17.0.1/16'];
  assert.deepEqual(rank(all, ['192.168.2.12', '172.17.0.1']), ['192.168.2.11', '192.168.1.11']);
});
