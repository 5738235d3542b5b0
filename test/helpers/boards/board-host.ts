/** Starts host agents as real processes: `picket host zoo.cfg`. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { MAIN } from '../commands/run-picket.ts';
import { claimPorts } from '../net/ports.ts';
import type { Ensemble } from '../servers/ensemble.ts';
import { Program, SOURCE_MAPS } from '../system/processes.ts';
import { NO_FAULT_STORE_ENV } from './no-fault-store.ts';
import { assertNoPoweroff } from './no-poweroff.ts';

export function startHost(
  file: string,
  options: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
  picket: readonly string[] = [process.execPath, ...SOURCE_MAPS, MAIN],
): Program {
  assertNoPoweroff(file);
  const [program = '', ...args] = [...picket, 'host', ...options, file];
  return new Program(program, args, { env: { ...NO_FAULT_STORE_ENV, ...env } });
}

/** Starts a watch-only host agent for each running server. Returns them by sid. */
export async function startHosts(ensemble: Ensemble): Promise<ReadonlyMap<number, Program>> {
  // The agents share this machine, so each needs its own port.
  const ports = await claimPorts(ensemble.servers.length);
  for (const [i, { dir }] of ensemble.servers.entries()) {
    fs.appendFileSync(path.join(dir, 'zoo.cfg'), `picket.host.port=${ports[i]}\n`);
  }
  const hosts = new Map(
    ensemble.servers.map(({ sid, dir }) => {
      return [sid, startHost(path.join(dir, 'zoo.cfg'), ['--watch'])] as const;
    }),
  );
  try {
    for (const host of hosts.values()) await host.waitFor(/the host agent is up/);
  } catch (error) {
    await Promise.all([...hosts.values()].map((host) => host.stop()));
    throw error;
  }
  return hosts;
}
