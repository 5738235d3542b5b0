/** The program that hardware-process.ts runs. Prints the board's hardware description as JSON. */
import process from 'node:process';
import { readHardwareInfo } from '../../../../firmware-host/host/sensors/read-facts.ts';

process.stdout.write(JSON.stringify(await readHardwareInfo()));
