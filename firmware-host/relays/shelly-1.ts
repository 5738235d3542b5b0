/**
 * Driver for generation 1 Shelly devices, over HTTP. The `timer` URL parameter makes the relay
 * switch back after that many seconds.
 */
import { fieldOf } from '../../node/common/formats/json.ts';
import { withDeviceLock } from '../serial/device-queue.ts';
import { requestOverHttp } from './http-request.ts';
import type { NetworkDevice } from './network-device.ts';
import type { RelayOutput } from './output.ts';
import { RelayError } from './relay.ts';

export function createShelly1Output(device: NetworkDevice, relay: number): RelayOutput {
  const name = `relay ${relay} of the Shelly ${device.url}`;
  const sendRequest = async (query: string): Promise<boolean> => {
    const request = { path: `/relay/${relay}${query}`, isSwitch: query !== '' };
    const isOn = fieldOf(await requestOverHttp(device, request), 'ison');
    if (typeof isOn === 'boolean') return isOn;
    throw new RelayError(
      `${name} does not report its state; check the generation and the relay number`,
    );
  };
  const set = async (isOn: boolean, forMs: number | null): Promise<void> => {
    const timer = forMs === null ? '' : `&timer=${Math.ceil(forMs / 1000)}`;
    const isOnNow = await sendRequest(`?turn=${isOn ? 'on' : 'off'}${timer}`);
    if (isOnNow !== isOn) throw new RelayError(`${name} did not switch; check its settings`);
  };
  return {
    name,
    hasTimer: true,
    read: () => withDeviceLock(device.url, device.timers, () => sendRequest('')),
    set: (isOn, forMs) => withDeviceLock(device.url, device.timers, () => set(isOn, forMs)),
  };
}
