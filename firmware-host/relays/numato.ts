/** Driver for Numato USB modules with 1 to 64 relays: text commands, each followed by a prompt. */
import type { Timers } from '../../node/core/clock.ts';
import { sanitized } from './device-response.ts';
import type { RelayOutput } from './output.ts';
import { RelayError } from './relay.ts';
import { type SerialExchange, withSerialDevice } from './serial-exchange.ts';

export function numatoOutput(port: string, relay: string, timers: Timers): RelayOutput {
  const name = `relay ${relay} of the Numato at ${port}`;
  const device = { port, baudRate: 19_200, timers };
  const read = async (to: SerialExchange): Promise<boolean> => {
    const answer = await sendCommand(to, `relay read ${relay}`);
    const [state] = /\b(?:on|off)$/.exec(answer) ?? [];
    if (state !== undefined) return state === 'on';
    throw new RelayError(`${name} responded "${sanitized(answer)}"; check the relay number`);
  };
  return {
    name,
    hasTimer: false,
    read: () => withSerialDevice(device, async (to) => await read(await atPrompt(to))),
    set: (isOn) =>
      withSerialDevice(device, async (to) => {
        await sendCommand(await atPrompt(to), `relay ${isOn ? 'on' : 'off'} ${relay}`);
        if ((await read(to)) !== isOn) throw new RelayError(`${name} did not switch; try again`);
      }),
  };
}

/** Terminates any partial command that another program left behind. */
async function atPrompt(to: SerialExchange): Promise<SerialExchange> {
  await sendCommand(to, '');
  return to;
}

/** Sends a command and resolves to the text before the next prompt. */
function sendCommand(to: SerialExchange, command: string): Promise<string> {
  return to.request(Buffer.from(`${command}\r`), (answer) => {
    const text = answer.toString('latin1').trimEnd();
    return text.endsWith('>') ? text.slice(0, -1).trimEnd() : undefined;
  });
}
