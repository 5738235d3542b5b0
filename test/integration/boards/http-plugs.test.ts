/** Plugs with their factory settings: Shelly's redirect to HTTPS, and Tasmota's disabled API. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { afterEach, describe, it } from 'node:test';
import { followRedirect } from '../../../firmware-host/relays/https-redirect.ts';
import { openRelay } from '../../../firmware-host/relays/open-relay.ts';
import type { Relay } from '../../../firmware-host/relays/relay.ts';
import type { Contact } from '../../../node/common/config/keys/power-line.ts';
import { systemTimers } from '../../../node/common/system/system-clock.ts';
import { Shelly, Tasmota } from '../../helpers/relays/network-devices.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';
import { createCertificates } from '../../helpers/tls/certificates.ts';

const { board: PRIVATE_CERTIFICATE } = await createCertificates();
/** Every device here responds or hangs up, so no timeout needs to expire. */
const timers = { ...systemTimers, after: () => () => undefined };
const devices: (Shelly | Tasmota)[] = [];

afterEach(() => Promise.all(devices.splice(0).map((it) => it.stop())));

async function start<Device extends Shelly | Tasmota>(
  device: Device,
  settings: Partial<Device> = {},
): Promise<Device> {
  devices.push(Object.assign(device, settings));
  await device.reconnect();
  return device;
}

function relayOf(
  device: Shelly | Tasmota,
  password?: string,
  contact: Contact = 'no',
): Promise<Relay> {
  const passwordFile = password && path.join(tempDir(), 'password');
  if (passwordFile) fs.writeFileSync(passwordFile, `${password}\n`);
  const access = { url: device.url, topic: undefined, username: undefined, passwordFile };
  const line =
    device instanceof Shelly
      ? ({ driver: 'shelly', relay: 0, generation: 2 } as const)
      : ({ driver: 'tasmota', relay: 1 } as const);
  return openRelay({ ...line, access, contact }, { timers, supervisor: null });
}

function redirectTo(location: string, status = 307): Promise<Shelly> {
  return start(new Shelly(), { redirect: { status, location } });
}

describe('a Shelly with a certificate from a private CA', () => {
  const tls = PRIVATE_CERTIFICATE;

  it('switches after any redirect to HTTPS, with a login that reuses its nonce', async () => {
    for (const status of [301, 302, 303, 307, 308]) {
      const plug = await start(new Shelly(), { tls, password: 'sesame' });
      const relay = await relayOf(await redirectTo(`${plug.url}/rpc`, status), 'sesame');
      await relay.off(60_000);
      await relay.on();
      assert.deepEqual([plug.commands, [...plug.nonces.values()]], [[false, true], [4]]);
    }
  });

  it('is reached at the configured host, whichever host the redirect names', async (test) => {
    const plug = await start(new Shelly(), { tls });
    const port = Number(new URL(plug.url).port);
    const otherHost = net.createServer((socket) => socket.destroy()).listen(port, '127.0.0.2');
    test.after(() => otherHost.close());
    await once(otherHost, 'listening');
    await (await relayOf(await redirectTo(`https://127.0.0.2:${port}/rpc`))).off(60_000);
    assert.deepEqual(plug.commands, [false]);
  });

  it('is reached at port 443, unless its configured port is a forwarded one', () => {
    const location = 'https://shelly.invalid/rpc';
    assert.equal(followRedirect('http://plug.invalid', location), 'https://plug.invalid');
    assert.throws(() => followRedirect('http://router.invalid:8081', location), /set url=/);
  });

  it('is still verified with url=https://…', async () => {
    const plug = await start(new Shelly(), { tls });
    await assert.rejects((await relayOf(plug)).on(), /certificate .* set url=http:\/\/…/);
    assert.equal(plug.requestCount, 0);
  });

  it('gets no other redirect followed, and none quoted beyond its origin', async () => {
    const other = await start(new Shelly());
    const looping = await start(new Shelly(), { tls });
    looping.redirect = { status: 307, location: looping.url };
    for (const location of [other.url, looping.url, 'https://[']) {
      const relay = await relayOf(await redirectTo(`${location}/?password=sesame`));
      await assert.rejects(relay.on(), /^(?!.*sesame).* redirects to .*; set url=/);
    }
    assert.deepEqual([other.requestCount, looping.requestCount], [0, 1]);
  });
});

describe('a network device', () => {
  it('switches mains, unless the board is on its normally closed contact', async () => {
    const plug = await start(new Tasmota());
    const relays = [await relayOf(plug), await relayOf(plug, undefined, 'nc')];
    assert.deepEqual(
      relays.map((it) => it.isMains),
      [true, false],
    );
  });
});

describe('a Tasmota whose HTTP API is off', () => {
  it('switches', async () => {
    const plug = await start(new Tasmota(), { password: 'sesame' });
    const relay = await relayOf(plug, 'sesame');
    await relay.checkOff?.();
    await relay.off(60_000);
    assert.deepEqual(plug.commands, [false]);
  });

  it('is reported with the setting, if it does not know itself by its URL', async () => {
    const plug = await start(new Tasmota(), { ownAddress: 'tasmota-1234' });
    const relay = await relayOf(plug);
    await assert.rejects(relay.isOn(), /closed the connection.*SetOption128 1/);
    plug.isApiOn = true;
    assert.equal(await relay.isOn(), true);
  });
});
