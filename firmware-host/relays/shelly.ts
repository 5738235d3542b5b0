/** Driver for Shelly generation 2 and later: RPC over HTTP or MQTT. `toggle_after` sets a timer. */
import { randomBytes } from 'node:crypto';
import { fieldOf, tryParseJson } from '../../node/common/formats/json.ts';
import { withDeviceLock } from '../serial/device-queue.ts';
import { sanitize } from './device-response.ts';
import { requestOverHttp } from './http-request.ts';
import { requestOverMqtt } from './mqtt-request.ts';
import { deviceAddress, type NetworkDevice } from './network-device.ts';
import type { RelayOutput } from './output.ts';
import { RelayError } from './relay.ts';

/** A timer configured on the device is an error, because it would cut the restored power again. */
const TIMER_REMEDY =
  'will switch back by itself; disable its Auto-ON and Auto-OFF timers, then try again';

export function createShellyOutput(device: NetworkDevice, relay: number): RelayOutput {
  const address = deviceAddress(device);
  const name = `relay ${relay} of the Shelly ${address}`;
  const readStatus = async (): Promise<{ isOn: boolean; hasTimer: boolean }> => {
    const response = await callRpc(device, 'Switch.GetStatus', { id: relay });
    const isOn = fieldOf(response, 'output');
    if (typeof isOn === 'boolean') {
      return { isOn, hasTimer: fieldOf(response, 'timer_duration') !== undefined };
    }
    throw new RelayError(`${name} does not report its state; check the relay number`);
  };
  const set = async (isOn: boolean, forMs: number | null): Promise<void> => {
    const timer = forMs === null ? {} : { toggle_after: Math.ceil(forMs / 1000) };
    await callRpc(device, 'Switch.Set', { id: relay, on: isOn, ...timer });
    const current = await readStatus();
    if (current.isOn !== isOn) throw new RelayError(`${name} did not switch; check its settings`);
    if (current.hasTimer && forMs === null) throw new RelayError(`${name} ${TIMER_REMEDY}`);
  };
  return {
    name,
    hasTimer: true,
    read: () => withDeviceLock(address, device.timers, async () => (await readStatus()).isOn),
    set: (isOn, forMs) => withDeviceLock(address, device.timers, () => set(isOn, forMs)),
  };
}

/** Calls an RPC method and resolves to its result. Rejects with a RelayError. */
async function callRpc(device: NetworkDevice, method: string, params: object): Promise<unknown> {
  const src = `picket-power-${randomBytes(4).toString('hex')}`;
  const body = JSON.stringify({ id: 1, src, method, params });
  const isSwitch = method === 'Switch.Set';
  const response =
    device.topic === undefined
      ? await requestOverHttp(device, { path: '/rpc', body, isSwitch })
      : await requestOverMqtt(device, {
          topic: `${device.topic}/rpc`,
          payload: body,
          isSwitch,
          responseFilter: `${src}/rpc`,
          read: (payload) => tryParseJson(payload),
        });
  const result = fieldOf(response, 'result');
  if (result !== undefined) return result;
  const reason =
    fieldOf(fieldOf(response, 'error') ?? response, 'message') ?? 'unrecognized response';
  throw new RelayError(
    `${deviceAddress(device)} responded: ${sanitize(String(reason))}; check the relay number`,
  );
}
