/** The security summary gives the commands of the package, or those of the playbooks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CONFIG_DEFAULT } from '../../../node/config/default-config.ts';
import { readConfig } from '../../../node/config/load-config.ts';
import { listExposures } from '../../../node/management/checks/exposures.ts';

function summary(heading: string): string {
  const text = `${heading}\ndataDir=/d\nclientPort=2181\npicket.page=read\nskipACL=yes`;
  const exposures = listExposures(readConfig(text, { file: CONFIG_DEFAULT }));
  return exposures.map((it) => it.text).join('\n');
}

test('after picket init, logins take one line, and HTTPS is not advised without a key', () => {
  const text = summary('# Added by picket init');
  assert.match(text, /: sudo picket user add .* && sudo picket config set \w+=true$/m);
  assert.doesNotMatch(text, /forceHttps|inventory/);
});

test('with Ansible, settings go into the inventory', () => {
  const text = summary('# BEGIN picket.cluster');
  assert.match(text, /user add .*sessionRequireClientSASLAuth.* picket.cluster.site$/m);
  assert.match(text, /picket_cluster_tls=require .* picket.cluster.secure$/m);
  assert.doesNotMatch(text, /config set|tls\.md/);
});
