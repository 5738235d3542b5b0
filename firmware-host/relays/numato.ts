/** Driver for Numato USB modules with 1 to 64 relays: text commands, each followed by a prompt. */
import type { Timers } from '../../node/core/clock.ts';
import { sanitize } from './device-response.ts';
import type { RelayOutput } from './output.ts';
import { RelayError } from './relay.ts';
import { type SerialExchange, withSerialDevice } from './serial-exchange.ts';

export function createNumatoOutput(port: string, relay: string, timers: Timers): RelayOutput {
  const name = `relay ${relay} of the Numato at ${port}`;
  const device = { port, baudRate: 19_200, timers };
  const read = async (exchange: SerialExchange): Promise<boolean> => {
    const response = await sendCommand(exchange, `relay read ${relay}`);
    const [state] = /\b(?:on|off)$/.exec(response) ?? [];
    if (state !== undefined) return state === 'on';
    throw new RelayError(`${name} responded "${sanitize(response)}"; check the relay number`);
  };
  return {
    name,
    hasTimer: false,
    read: () =>
      withSerialDevice(device, async (exchange) => await read(await resetPrompt(exchange))),
    set: (isOn) =>
      withSerialDevice(device, async (exchange) => {
        await sendCommand(await resetPrompt(exchange), `relay ${isOn ? 'on' : 'off'} ${relay}`);
        if ((await read(exchange)) !== isOn)
          throw new RelayError(`${name} did not switch; try again`);
      }),
  };
}

/** Terminates any partial command that another program left behind. */
async function resetPrompt(exchange: SerialExchange): Promise<SerialExchange> {
  await sendCommand(exchange, '');
  return exchange;
}

/** Sends a command and resolves to the text before the next prompt. */
function sendCommand(exchange: SerialExchange, command: string): Promise<string> {
  return exchange.request(Buffer.from(`${command}\r`), (response) => {
    const text = response.toString('latin1').trimEnd();
    return text.endsWith('>') ? text.slice(0, -1).trimEnd() : undefined;
  });
}
