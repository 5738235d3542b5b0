/**
 * The keys for power supplies that the kernel does not report, which the host agent monitors.
 * `picket.ups` names a UPS on a Network UPS Tools server. `picket.mainsLost` is the GPIO line on
 * which a HAT signals the loss of mains power.
 */
import type { GpioLineConfig, SupplyConfig, UpsConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

const UPS_PORT = 3493;
const PORT_MAX = 65_535;
/** The highest GPIO line on a Raspberry Pi header. */
const LINE_MAX = 27;

/** `NAME[@HOST[:PORT]]`. The name is sent in a line-based protocol, so it has no line breaks. */
const UPS = /^([\w.-]{1,64})(?:@([\w.-]+|\[[\da-f:.]+\])(?::(\d{1,5}))?)?$/i;
const LINE = /^gpio(\d{1,2})(?:,(high|low))?$/i;

export function readSupplies(settings: Settings): SupplyConfig {
  return { ups: readUps(settings), mainsLost: readGpioLine(settings) };
}

function readUps(settings: Settings): UpsConfig | undefined {
  const key = 'picket.ups';
  const text = settings.text(key);
  if (text === undefined) return undefined;
  const [match, name = '', host = 'localhost', portText] = UPS.exec(text) ?? [];
  const port = Number(portText ?? UPS_PORT);
  if (match !== undefined && port > 0 && port <= PORT_MAX) {
    return { name, host: host.replace(/^\[|\]$/g, ''), port };
  }
  settings.problem(key, 'must be NAME[@HOST[:PORT]] as for upsc, such as myups@nas:3493');
  return undefined;
}

function readGpioLine(settings: Settings): GpioLineConfig | undefined {
  const key = 'picket.mainsLost';
  const text = settings.text(key);
  if (text === undefined) return undefined;
  const [match, offset, level = 'high'] = LINE.exec(text) ?? [];
  if (match !== undefined && Number(offset) <= LINE_MAX) {
    return { offset: Number(offset), isLostWhenHigh: level.toLowerCase() === 'high' };
  }
  const example = 'gpio6, or gpio6,low if a low level means that mains power is lost';
  settings.problem(key, `must be a GPIO line from gpio0 to gpio${LINE_MAX}, like ${example}`);
  return undefined;
}
