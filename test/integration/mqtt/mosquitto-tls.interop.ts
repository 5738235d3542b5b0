/** Everything that connects to the broker, against a Mosquitto that requires client certificates. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { openRelay } from '../../../firmware-host/relays/open-relay.ts';
import { loadConfig } from '../../../node/common/config/load-config.ts';
import { systemTimers } from '../../../node/common/system/system-clock.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { picketOutput, startPicket } from '../../helpers/commands/run-picket.ts';
import { freeBasePort } from '../../helpers/commands/up.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { Mirror } from '../../helpers/mqtt/mirror.ts';
import { Listener, startMosquitto } from '../../helpers/mqtt/mqtt.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { Tasmota } from '../../helpers/relays/network-devices.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';
import { createCertificates, EXPIRED } from '../../helpers/tls/certificates.ts';

interopTest('MQTT over TLS with client certificates', ['mosquitto'], async (t) => {
  const { directory, board, client, boardCa, clientCa, foreignCa } = await createCertificates();
  const [mqttsPort, wssPort] = await claimPorts(2);
  const tlsLines = [
    ...[`cafile ${clientCa.file}`, `certfile ${board.certFile}`, `keyfile ${board.keyFile}`],
    'require_certificate true',
  ];
  // The test's subscriber and device use the broker's plain listener.
  const broker = await startMosquitto(
    `user ${os.userInfo().username}`,
    ...[`listener ${mqttsPort} 127.0.0.1`, ...tlsLines],
    ...[`listener ${wssPort} 127.0.0.1`, 'protocol websockets', 'socket_domain ipv4', ...tlsLines],
  );
  assert.ok(broker !== undefined);
  const url = `mqtts://127.0.0.1:${mqttsPort}`;
  const settings = (caFile?: string, keyStore?: string, brokerUrl = url): string[] => [
    `picket.mqtt.url=${brokerUrl}`,
    ...(caFile === undefined ? [] : [`picket.mqtt.caFile=${caFile}`]),
    ...(keyStore === undefined ? [] : [`picket.mqtt.keyStore.location=${keyStore}`]),
  ];
  const zooCfg = (lines: readonly string[]): string =>
    [`dataDir=${directory}`, 'clientPort=2181', ...lines].join('\n');
  const expired = await clientCa.client('old', { validity: EXPIRED });
  const listener = await Listener.start(broker.url);
  t.after(() => listener.stop());

  await t.test('the bridge explains a rejection, and uses a renewed certificate', async (t) => {
    const keyStore = path.join(directory, 'renewed.pem');
    fs.copyFileSync(expired.file, keyStore);
    const config = [...settings(boardCa.file, keyStore), 'picket.mqtt.catchUp=true'];
    const ensemble = await PicketEnsemble.start(1, { config });
    t.after(() => ensemble.stop());
    const awaitLog = (pattern: RegExp) =>
      until(String(pattern), 60_000, () => pattern.test(ensemble.log(1)));
    await awaitLog(/our certificate CN=old, which expired on .* date is/);
    fs.copyFileSync(client.file, keyStore);
    await awaitLog(/MQTT broker connected/);
    const writer = await connectClient(ensemble, [1]);
    await writer.create('/secured', 'x');
    await writer.close();
    await listener.until('the znode', () =>
      listener.received.some((it) => /secured/.test(it.topic)),
    );
    const [ca, pem] = [fs.readFileSync(boardCa.file), fs.readFileSync(client.file)];
    const mirror = new Mirror(url, '/', { ca, cert: pem, key: pem });
    t.after(() => mirror.stop());
    await mirror.until('a reply to a catch-up request', () => mirror.tree.znodes.has('/secured'));
  });

  await t.test('picket mqtt connects, or explains why it cannot', async () => {
    const status = async (lines: readonly string[]): Promise<string> => {
      const file = path.join(directory, 'zoo.cfg');
      fs.writeFileSync(file, zooCfg(lines));
      const args = ['mqtt', 'status', file, '--ensemble', '0123456789abcdef'];
      return await picketOutput(args).catch(String);
    };
    const wss = `wss://127.0.0.1:${wssPort}`;
    const foreign = await foreignCa.client('stranger');
    const cases: ReadonlyArray<readonly [readonly string[], RegExp]> = [
      [settings(boardCa.file, client.file), /belongs to another ensemble/],
      [settings(boardCa.file, client.file, wss), /belongs to another ensemble/],
      [settings(), /CN=board was issued by .* add that CA to picket.mqtt.caFile,/],
      [settings(foreignCa.file, client.file, wss), /CN=board was issued by/],
      [settings(boardCa.file), /requires? a certificate; set picket.mqtt.keyStore.location/],
      [settings(boardCa.file, foreign.file), /rejected our certificate CN=stranger/],
      [settings(`${directory}/none`), /picket.mqtt.caFile: .*none does not exist/],
    ];
    for (const [lines, expected] of cases) assert.match(await status(lines), expected);
  });

  await t.test('a relay is switched through the broker', async (t) => {
    const plug = new Tasmota(broker.url);
    await plug.reconnect();
    t.after(() => plug.stop());
    const switchOff = async (keyStore: string): Promise<void> => {
      const lines = [
        ...settings(boardCa.file, keyStore),
        ...['server.1=127.0.0.1:2888:3888', `picket.power.1=tasmota,topic=${plug.topic}`],
      ];
      const line = loadConfig(zooCfg(lines), { file: 'zoo.cfg' }).config.power.get(1);
      assert.ok(line !== undefined);
      await (await openRelay(line, { timers: systemTimers, supervisor: null })).off(60_000);
    };
    await assert.rejects(switchOff(expired.file), /CN=old, which expired on .*; renew it/);
    assert.equal(plug.isOn, true);
    await switchOff(client.file);
    assert.equal(plug.isOn, false);
  });

  await t.test('picket up passes the files to its servers', async (t) => {
    const up = startPicket([
      ...['up', '--peers', '1', '--dir', path.join(directory, 'up')],
      ...['--base-port', String(await freeBasePort(1)), '--mqtt', url, '--mqtt-topic', 'up'],
      ...['--mqtt-ca-file', boardCa.file, '--mqtt-key-store', client.file],
    ]);
    // SIGKILL would leave its server running.
    t.after(() => up.stop('SIGTERM'));
    await listener.until('its cursor', () =>
      listener.received.some((it) => /^up\//.test(it.topic)),
    );
    assert.doesNotMatch(up.output, /cannot use the broker/);
  });
});
