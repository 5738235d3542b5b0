/** Fake kernel files that make a server detect a Raspberry Pi 4 with a temperature sensor. */
import fs from 'node:fs';
import path from 'node:path';

export const COOL_CELSIUS = 45;

const ZONE = 'sys/class/thermal/thermal_zone0';
const FILES = {
  'proc/device-tree/model': 'Raspberry Pi 4 Model B',
  [`${ZONE}/type`]: 'cpu-thermal',
  [`${ZONE}/trip_point_0_type`]: 'critical',
  [`${ZONE}/trip_point_0_temp`]: '110000',
};

export function makeSensors(root: string): void {
  for (const [name, text] of Object.entries(FILES)) {
    fs.mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    fs.writeFileSync(path.join(root, name), text);
  }
  setTemperature(root, COOL_CELSIUS);
}

export function setTemperature(root: string, celsius: number): void {
  fs.writeFileSync(path.join(root, ZONE, 'temp'), `${Math.round(celsius * 1000)}`);
}
