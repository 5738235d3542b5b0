/** Keeps the host agents of tests and demonstrations from shutting the real machine down. */
import fs from 'node:fs';

/**
 * Throws if a host agent with this zoo.cfg would run the system's shutdown command. A network
 * namespace is no protection: `systemctl` still reaches the machine's service manager.
 */
export function assertNoPoweroff(configFile: string): void {
  const text = fs.existsSync(configFile) ? fs.readFileSync(configFile, 'utf8') : '';
  // Without a cluster key there is no risk: the agent accepts no shutdown request.
  if (!/^picket\.cluster\.keyFile=/m.test(text)) return;
  const command = /^picket\.host\.poweroff=(.*)/m.exec(text)?.[1];
  const isHarmless =
    command === undefined
      ? /^picket\.trial=true$/m.test(text)
      : !/\b(?:systemctl|poweroff|shutdown|reboot|halt)\b/.test(command);
  if (isHarmless) return;
  const remedy = 'set picket.trial=true, and no real command in picket.host.poweroff';
  throw new Error(`${configFile} would let a host agent shut this machine down: ${remedy}`);
}
