/**
 * The keys by which the host of a board finds power supplies that the kernel does not know:
 * `picket.ups` names one at a service of Network UPS Tools, `picket.mainsLost` the GPIO line on
 * which a HAT says that the mains are lost.
 */
import type { LineConfig, SupplyConfig, UpsConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

const UPS_PORT = 3493;
const PORT_MAX = 65_535;
/** On the header of a Raspberry Pi. */
const LINE_MAX = 27;

/** Nothing in a name may end a line: it goes into the question to the service. */
const UPS = /^([\w.-]{1,64})(?:@([\w.-]+|\[[\da-f:.]+\])(?::(\d{1,5}))?)?$/i;
const LINE = /^gpio(\d{1,2})(?:,(high|low))?$/i;

export function readSupplies(settings: Settings): SupplyConfig {
  return { ups: readUps(settings), mainsLost: readLine(settings) };
}

function readUps(settings: Settings): UpsConfig | undefined {
  const key = 'picket.ups';
  const text = settings.text(key);
  if (text === undefined) return undefined;
  const [whole, name = '', host = 'localhost', portText] = UPS.exec(text) ?? [];
  const port = Number(portText ?? UPS_PORT);
  if (whole !== undefined && port > 0 && port <= PORT_MAX) {
    return { name, host: host.replace(/^\[|\]$/g, ''), port };
  }
  settings.problem(key, 'must be like ups, ups@host or ups@host:3493, as upsc takes it');
  return undefined;
}

function readLine(settings: Settings): LineConfig | undefined {
  const key = 'picket.mainsLost';
  const text = settings.text(key);
  if (text === undefined) return undefined;
  const [whole, offset, level = 'high'] = LINE.exec(text) ?? [];
  if (whole !== undefined && Number(offset) <= LINE_MAX) {
    return { offset: Number(offset), isLostWhenHigh: level.toLowerCase() === 'high' };
  }
  const example = 'gpio6, or gpio6,low if that level means that they are lost';
  settings.problem(key, `must be a line from gpio0 to gpio${LINE_MAX}, like ${example}`);
  return undefined;
}
