/** The fingerprints in `brds` must not let a caller test guesses of a password. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readClusterKey } from '../../../../node/common/config/cluster-key.ts';
import { loadConfigFile } from '../../../../node/common/config/load-config.ts';
import { privateSettings } from '../../../../node/common/config/private-settings.ts';
import { secretFile } from '../../../helpers/servers/secured-ensemble.ts';

const KEY = 'SASLAuthenticationProvider.superPassword';

function reportedWith(name: string, clusterKey: string): string | undefined {
  const keyLine = `picket.cluster.keyFile=${secretFile(`${name}.key`, clusterKey)}`;
  const text = `dataDir=/var/lib/picket\nclientPort=2181\n${KEY}=secret\n${keyLine}\n`;
  const { config } = loadConfigFile(secretFile(`${name}.cfg`, text));
  return privateSettings(config, readClusterKey(config))[KEY];
}

test('a password gets a fingerprint only under a cluster key that is secret', () => {
  assert.notEqual(reportedWith('a', 'kT3vXq9ZpL0sWb7e'), reportedWith('b', 'Rm2uYc8NdH5aJf1o'));
  assert.equal(reportedWith('pem', '-----BEGIN PRIVATE KEY-----\nkT3vXq9ZpL0sWb7e\n'), 'set');
});
