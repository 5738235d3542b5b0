/**
 * Driver for Tasmota plugs and relays, over MQTT or HTTP. `TimedPower` (Tasmota 13.4 and later)
 * switches immediately and reverts on a timer in the device.
 */
import { fieldOf, tryParseJson } from '../../node/common/formats/json.ts';
import { withDeviceLock } from '../serial/device-queue.ts';
import { sanitize } from './device-response.ts';
import { requestOverHttp } from './http-request.ts';
import { requestOverMqtt } from './mqtt-request.ts';
import { deviceAddress, type NetworkDevice } from './network-device.ts';
import type { RelayOutput } from './output.ts';
import { RelayError } from './relay.ts';

/** The `PowerOnState` in which the device ignores all switch commands. */
const ALWAYS_ON = 4;
const API_REMEDY = 'turn its HTTP API on with SetOption128 1, or put its IP address in url=…';

export function createTasmotaOutput(device: NetworkDevice, relay: number): RelayOutput {
  const address = deviceAddress(device);
  const name = `relay ${relay} of the Tasmota ${address}`;
  const unsupportedError = (command: string): RelayError =>
    new RelayError(`${name} does not support ${command}; update it to Tasmota 13.4 or later`);
  const sendCommand = async (
    command: string,
    argument: string,
    expected?: boolean,
  ): Promise<boolean> => {
    const response = await sendRequest(device, `${command}${relay}`, argument, (json) => {
      const state = parseRelayState(json, relay);
      // Over MQTT, responses to other clients arrive too: accept only one with the requested state.
      return device.topic === undefined || state === (expected ?? state) ? state : undefined;
    });
    if (response === null) throw unsupportedError(command);
    return response;
  };
  const checkCanSwitchOff = async (): Promise<void> => {
    // Without an index and an argument, TimedPower only lists the running timers.
    const timers = await sendRequest(device, 'TimedPower', '', (json) =>
      fieldOf(json, 'TimedPower'),
    );
    if (timers === null) throw unsupportedError('TimedPower');
    const status = await sendRequest(device, 'Status', '', (json) => fieldOf(json, 'Status'));
    if (fieldOf(status, 'PowerOnState') === ALWAYS_ON) {
      throw new RelayError(`${name} is locked on; set PowerOnState 1`);
    }
    // One binary digit per relay, with relay 1 rightmost.
    if (String(fieldOf(status, 'PowerLock')).at(-relay) === '1') {
      throw new RelayError(`${name} is locked; set PowerLock${relay} 0`);
    }
  };
  const set = async (isOn: boolean, forMs: number | null): Promise<void> => {
    const state = isOn ? '1' : '0';
    const isOnNow =
      forMs === null
        ? await sendCommand('Power', state, isOn)
        : await sendCommand('TimedPower', `${Math.ceil(forMs)},${state}`, isOn);
    if (isOnNow !== isOn) throw new RelayError(`${name} did not switch; check its PowerLock`);
  };
  return {
    name,
    hasTimer: true,
    read: () => withDeviceLock(address, device.timers, () => sendCommand('Power', '')),
    checkOff: () => withDeviceLock(address, device.timers, checkCanSwitchOff),
    set: (isOn, forMs) => withDeviceLock(address, device.timers, () => set(isOn, forMs)),
  };
}

/** `read` returns undefined for unrelated messages. Resolves to null for an unknown command. */
async function sendRequest<Reply>(
  device: NetworkDevice,
  command: string,
  argument: string,
  read: (json: unknown) => Reply | undefined,
): Promise<Reply | null> {
  const parseResponse = (json: unknown): Reply | null | undefined =>
    fieldOf(json, 'Command') === 'Unknown' ? null : read(json);
  const { topic, username = 'admin', password } = device;
  const isSwitch = argument !== '';
  if (topic !== undefined) {
    return await requestOverMqtt(device, {
      topic: `cmnd/${topic}/${command}`,
      payload: argument,
      isSwitch,
      responseFilter: `stat/${topic}/+`,
      read: (payload) => parseResponse(tryParseJson(payload)),
    });
  }
  const query = new URLSearchParams({
    ...(password === undefined ? {} : { user: username, password }),
    cmnd: `${command} ${argument}`.trim(),
  });
  // Tasmota does not decode + as a space.
  const path = `/cm?${query.toString().replaceAll('+', '%20')}`;
  // With SetOption128 0, the default since 15.5, Tasmota hangs up unless the referer is its own
  // address or host name. That check keeps web pages from switching it, so it can stay on.
  const referer = `http://${new URL(device.url).host}/`;
  const json = await requestOverHttp(device, { path, isSwitch, referer, hangUpRemedy: API_REMEDY });
  const response = parseResponse(json);
  if (response !== undefined) return response;
  const excerpt = sanitize(JSON.stringify(json));
  throw new RelayError(
    `${device.url} responded ${excerpt}; check the password and the relay number`,
  );
}

/** Returns undefined if the message is not about this relay. */
function parseRelayState(json: unknown, relay: number): boolean | undefined {
  const state = fieldOf(json, `POWER${relay}`) ?? (relay === 1 ? fieldOf(json, 'POWER') : null);
  if (state === 'ON') return true;
  return state === 'OFF' ? false : undefined;
}
