/** Warnings from Node.js must not break a server's JSON log. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, test } from 'node:test';
import { BridgedServer, cleanUp, startAedes } from '../../helpers/mqtt/mqtt-bridge.ts';
import { claimPorts } from '../../helpers/net/ports.ts';

after(cleanUp);

test('a process warning is logged as JSON, and connecting to a broker causes none', async () => {
  const [{ url }, [port = 0]] = await Promise.all([startAedes(), claimPorts(1)]);
  const server = new BridgedServer();
  const { home } = server;
  home.configure(port, [`picket.mqtt.url=${url}`, 'admin.enableServer=false']);
  const preload = `${home.dir}/warn.cjs`;
  fs.writeFileSync(preload, "process.on('SIGTERM', () => process.emitWarning('on purpose'));");
  // With this flag, older versions of Node.js report `url.parse` as version 24 does.
  const NODE_OPTIONS = `--pending-deprecation --require ${preload}`;
  server.process = home.start(home.configFile, { NODE_OPTIONS });
  await server.process.waitFor(/MQTT broker connected/);
  await server.process.stop('SIGTERM');
  const { output } = server.process;
  assert.doesNotMatch(output, /DEP0169/);
  assert.doesNotMatch(output, /^[^{\n]/m);
  assert.match(output, /"level":"warn".*on purpose/);
});
