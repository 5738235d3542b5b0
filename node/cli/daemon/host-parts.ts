/** The components that the host agent runs in addition to managing the server. */
import type { Announcer } from '../../../firmware-host/host/announcer.ts';
import type { HostContext, HostPart } from '../../../firmware-host/host/part.ts';
import { PowerPart } from '../../../firmware-host/host/power/power-part.ts';
import { Senses } from '../../../firmware-host/host/senses/senses.ts';
import { SupervisorPart } from '../../../firmware-host/host/supervisor-part.ts';
import { openRelay } from '../../../firmware-host/relays/open-relay.ts';
import { ensembleOf } from '../spare/ensemble-eyes.ts';

/** Returns them in start order. */
export function hostParts(context: HostContext, announcer: Announcer): readonly HostPart[] {
  const { config, clock: timers } = context;
  const supervisor = new SupervisorPart(context, announcer);
  const relays = new Map(
    Array.from(config.power, ([sid, line]) => {
      return [sid, () => openRelay(line, { timers, supervisor: supervisor.link })] as const;
    }),
  );
  const power = new PowerPart(context, { relays, ensemble: ensembleOf(config) });
  return [supervisor, power, new Senses(context)];
}
