/** The security summary gives the commands of the package, or those of the playbooks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CONFIG_DEFAULT } from '../../../../node/common/config/default-config.ts';
import { readConfig } from '../../../../node/common/config/load-config.ts';
import { domainLines } from '../../../../node/tools/cli/check/check-command.ts';
import { listExposures } from '../../../../node/tools/management/checks/exposures.ts';

function summary(heading: string): string {
  const text = `${heading}\ndataDir=/d\nclientPort=2181\npicket.page=read\nskipACL=yes`;
  const exposures = listExposures(readConfig(text, { file: CONFIG_DEFAULT }));
  return exposures.map((it) => it.text).join('\n');
}

test('after picket init, closing takes one line, and HTTPS is not advised without a key', () => {
  const text = summary('# Added by picket init');
  assert.match(text, /on one board: sudo picket access close$/m);
  assert.doesNotMatch(text, /forceHttps|inventory/);
});

test('a closed ensemble exposes no znode, word or command, also if only its tree closes it', () => {
  const codes = (line: string, mode?: 'open' | 'closed'): string[] => {
    const text = `dataDir=/d\nclientPort=2181\n4lw.commands.whitelist=*\n${line}`;
    const read = readConfig(`${text}\nadmin.serverAddress=0.0.0.0`, { file: CONFIG_DEFAULT });
    return listExposures(read, mode).flatMap(({ code }) => (/anonymous/.test(code) ? code : []));
  };
  assert.deepEqual(codes('', 'open'), ['client-anonymous', 'words-anonymous', 'admin-anonymous']);
  assert.deepEqual(codes('picket.access=closed'), []);
  assert.deepEqual(codes('', 'closed'), []);
});

test('with Ansible, settings go into the inventory', () => {
  const text = summary('# BEGIN picket.cluster');
  assert.match(text, /skipACL.* picket.cluster.site$/m);
  assert.match(text, /picket_cluster_tls=require .* picket.cluster.secure$/m);
  assert.doesNotMatch(text, /config set|operate\/tls/);
});

test("with Ansible, failure domains have the names of the inventory's variables", () => {
  const linesOf = (heading: string): string => {
    const domains = ['power=left,site=home', 'power=left,site=home', 'power=Left,site=home,rack=a'];
    const servers = domains.map(
      (it, i) => `server.${i + 1}=pi${i}:2888:3888\npicket.domain.${i + 1}=${it}`,
    );
    const text = [heading, 'dataDir=/d', 'initLimit=5', 'syncLimit=2', ...servers].join('\n');
    const { config, findings } = readConfig(text, { file: CONFIG_DEFAULT });
    const { warnings, summary } = domainLines(config);
    return [...warnings, ...summary, ...findings.warningDetails.map((it) => it.message)].join('\n');
  };
  assert.match(linesOf('# Added by picket init'), /if power=left fails/);
  const text = linesOf('# BEGIN picket.cluster');
  assert.match(text, /if picket_supply=left fails.*another picket_supply=.*in picket_site=home/s);
  assert.match(text, /does not set picket_rack.*picket_supply=Left of server 3/s);
  assert.doesNotMatch(text, /\b(power|site|rack)=/);
});
