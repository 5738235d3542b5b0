/**
 * Driver for Shelly relays and plugs of generation 2 and later, using RPC over HTTP or MQTT. With
 * `toggle_after`, the device reverts by itself.
 */
import { randomBytes } from 'node:crypto';
import { withDeviceLock } from '../serial/device-queue.ts';
import { fieldOf, parsed, sanitized } from './device-response.ts';
import { requestOverHttp } from './http-request.ts';
import { requestOverMqtt } from './mqtt-request.ts';
import { deviceAddress, type NetworkDevice } from './network-device.ts';
import type { RelayOutput } from './output.ts';
import { RelayError } from './relay.ts';

/** A timer configured on the device would cut the power soon after the board is switched on. */
const TIMER_REMEDY =
  'will switch back by itself; disable its Auto-ON and Auto-OFF timers, then try again';

export function shellyOutput(device: NetworkDevice, relay: number): RelayOutput {
  const name = `relay ${relay} of the Shelly ${deviceAddress(device)}`;
  const status = async (): Promise<{ isOn: boolean; hasTimer: boolean }> => {
    const answer = await call(device, 'Switch.GetStatus', { id: relay });
    const isOn = fieldOf(answer, 'output');
    if (typeof isOn === 'boolean') {
      return { isOn, hasTimer: fieldOf(answer, 'timer_duration') !== undefined };
    }
    throw new RelayError(`${name} does not report its state; check the relay number`);
  };
  const set = async (isOn: boolean, forMs: number | null): Promise<void> => {
    const timer = forMs === null ? {} : { toggle_after: Math.ceil(forMs / 1000) };
    await call(device, 'Switch.Set', { id: relay, on: isOn, ...timer });
    const now = await status();
    if (now.isOn !== isOn) throw new RelayError(`${name} did not switch; check its settings`);
    if (now.hasTimer && forMs === null) throw new RelayError(`${name} ${TIMER_REMEDY}`);
  };
  return {
    name,
    hasTimer: true,
    read: () =>
      withDeviceLock(deviceAddress(device), device.timers, async () => (await status()).isOn),
    set: (isOn, forMs) =>
      withDeviceLock(deviceAddress(device), device.timers, () => set(isOn, forMs)),
  };
}

/** Calls an RPC method and resolves to its result. Rejects with a RelayError. */
async function call(device: NetworkDevice, method: string, params: object): Promise<unknown> {
  const src = `picket-power-${randomBytes(4).toString('hex')}`;
  const body = JSON.stringify({ id: 1, src, method, params });
  const isSwitch = method === 'Switch.Set';
  const answer =
    device.topic === undefined
      ? await requestOverHttp(device, { path: '/rpc', body, isSwitch })
      : await requestOverMqtt(device, {
          topic: `${device.topic}/rpc`,
          payload: body,
          isSwitch,
          responseFilter: `${src}/rpc`,
          read: (payload) => parsed(payload),
        });
  const result = fieldOf(answer, 'result');
  if (result !== undefined) return result;
  const why = fieldOf(fieldOf(answer, 'error') ?? answer, 'message') ?? 'unrecognized response';
  throw new RelayError(
    `${deviceAddress(device)} responded: ${sanitized(String(why))}; check the relay number`,
  );
}
