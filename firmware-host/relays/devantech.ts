/** Driver for the Devantech USB-RLY02, USB-RLY08 and USB-RLY16: one-byte commands and state. */
import type { Timers } from '../../node/core/clock.ts';
import type { RelayOutput } from './output.ts';
import { RelayError } from './relay.ts';
import { type SerialExchange, withSerialDevice } from './serial-exchange.ts';

/** Add the relay number to these opcodes. */
const ON = 0x64;
const OFF = 0x6e;
const GET_STATES = 0x5b;

export function createDevantechOutput(port: string, relay: number, timers: Timers): RelayOutput {
  const name = `relay ${relay} of the Devantech at ${port}`;
  const device = { port, baudRate: 19_200, timers };
  const read = async (exchange: SerialExchange): Promise<boolean> => {
    const states = await exchange.request(Uint8Array.of(GET_STATES), (response) => response.at(0));
    return (states & (1 << (relay - 1))) !== 0;
  };
  return {
    name,
    hasTimer: false,
    read: () => withSerialDevice(device, read),
    set: (isOn) =>
      withSerialDevice(device, async (exchange) => {
        await exchange.send(Uint8Array.of((isOn ? ON : OFF) + relay));
        if ((await read(exchange)) !== isOn)
          throw new RelayError(`${name} did not switch; check the relay number`);
      }),
  };
}
