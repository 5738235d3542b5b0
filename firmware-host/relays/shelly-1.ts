/** Driver for generation 1 Shelly devices, over HTTP. With `timer`, the device reverts itself. */
import { inTurn } from '../serial/turns.ts';
import { fieldOf } from './fields.ts';
import { askOverHttp } from './http-question.ts';
import type { NetworkDevice } from './network-device.ts';
import type { Output } from './output.ts';
import { RelayError } from './relay.ts';

export function shelly1Output(device: NetworkDevice, relay: number): Output {
  const name = `relay ${relay} of the Shelly ${device.url}`;
  const ask = async (query: string): Promise<boolean> => {
    const question = { path: `/relay/${relay}${query}`, isOrder: query !== '' };
    const isOn = fieldOf(await askOverHttp(device, question), 'ison');
    if (typeof isOn === 'boolean') return isOn;
    throw new RelayError(
      `${name} does not report its state; check the generation and the relay number`,
    );
  };
  const set = async (isOn: boolean, forMs: number | null): Promise<void> => {
    const timer = forMs === null ? '' : `&timer=${Math.ceil(forMs / 1000)}`;
    const isOnNow = await ask(`?turn=${isOn ? 'on' : 'off'}${timer}`);
    if (isOnNow !== isOn) throw new RelayError(`${name} did not switch; check its settings`);
  };
  return {
    name,
    hasTimer: true,
    read: () => inTurn(device.url, device.timers, () => ask('')),
    set: (isOn, forMs) => inTurn(device.url, device.timers, () => set(isOn, forMs)),
  };
}
