/** The explanations of a renamed board and of stale entries in /etc/hosts. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { explainOwnRename, type Rename } from '../../../../node/server/main/renamed-boards.ts';
import { explainStaleEntries } from '../../../../node/tools/cli/doctor/address-findings.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

test('a rename is explained by its cause', () => {
  const explain = (host: string, name: string, hostName: string, holder?: Rename['holder']) =>
    Object.values(
      explainOwnRename({ sid: 2, host, name, hostName, ...(holder && { holder }) }),
    ).join(': ');
  const conflict = /name conflict.*: to restore the name, run: sudo systemctl restart avahi/;
  assert.match(explain('b.local', 'b-2.local', 'b'), conflict);
  assert.match(explain('pi-2.local', 'pi-4.local', 'pi-2'), conflict);
  assert.match(explain('pi-2.local', 'pi-4.local', 'pi-4'), /set-hostname pi-2 && .*avahi/);
  assert.match(explain('b.lan', 'attic.lan', 'attic'), /set-hostname b && sudo reboot$/);
  assert.match(explain('b.local', 'attic.local', 'b'), /avahi-daemon.conf/);
  const taken = (runsServer: boolean) =>
    explain('b.local', 'b-2.local', 'b', { address: '10.0.0.9', runsServer });
  assert.match(taken(false), /: to restore the name, rename or disconnect 10.0.0.9/);
  assert.match(taken(true), /clone/);
});

test('the command for stale entries swaps addresses, and leaves similar ones', () => {
  const entries = [
    { host: 'a', pinned: '10.0.0.1', current: '10.0.0.2' },
    { host: 'b', pinned: '10.0.0.2', current: '10.0.0.1' },
    { host: 'c', pinned: '10.0.0.3', current: undefined },
  ];
  const dir = tempDir();
  const file = path.join(dir, 'hosts');
  const rest = '10.0.0.3 c\n10.0.0.11 printer\n# 10.0.0.1 old\n';
  fs.writeFileSync(file, `10.0.0.1 a a.local\n 10.0.0.2\tb\n${rest}`);
  const [advice = '', command = ''] = explainStaleEntries(entries, false).remedy.split('board: ');
  assert.match(advice, /ip address.*DHCP/);
  const script = command.replaceAll('/etc/hosts', file).replace('sudo ', '');
  execFileSync('sh', ['-c', script], { env: { ...process.env, HOME: dir } });
  assert.equal(fs.readFileSync(file, 'utf8'), `10.0.0.2 a a.local\n10.0.0.1 b\n${rest}`);
});
