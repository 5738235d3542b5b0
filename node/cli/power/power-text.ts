/** The text output of `picket power status`. */
import type { PowerState } from '../../../firmware-host/host/power/orders.ts';
import { inWords } from '../../../firmware-host/host/power/workbench.ts';

export interface Server {
  readonly sid: number;
  readonly host: string;
}

const HEADER = ['server', 'host', 'power', 'off for', 'returns in', 'relay'];
const NOTHING = '–';

/** Returns one line per server, including servers without a relay. */
export function powerLines(servers: readonly Server[], states: readonly PowerState[]): string[] {
  const rows = servers.map(({ sid, host }) => {
    const state = states.find((each) => each.sid === sid);
    return [String(sid), host, ...cellsOf(state)];
  });
  const all = [HEADER, ...rows];
  const widths = HEADER.map((_, column) => Math.max(...all.map((row) => row[column]?.length ?? 0)));
  return all.map((row) => {
    return row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd();
  });
}

function cellsOf(state: PowerState | undefined): readonly string[] {
  if (state === undefined) return [NOTHING, NOTHING, NOTHING, 'none in zoo.cfg'];
  const { isOn, offForMs, returnsInMs, relay, problem } = state;
  const power = isOn === null ? 'unknown' : isOn ? 'on' : 'off';
  const times = [offForMs, returnsInMs].map((ms) => (ms === null ? NOTHING : inWords(ms)));
  return [power, ...times, problem === '' ? relay : problem];
}
