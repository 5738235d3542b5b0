/** Tells systemd why a peer or a host could not start. */
import type { ServiceManager } from '../net/service-manager.ts';

/** How listening fails while the board's own address, or the name for it, is not there yet. */
const NO_ADDRESS: ReadonlySet<unknown> = new Set(['EADDRNOTAVAIL', 'ENOTFOUND', 'EAI_AGAIN']);

/** Resolves when systemd has heard it, so that the process may end. */
export async function reportFailedStart(
  manager: ServiceManager | null,
  exitCode: number,
  error: unknown,
): Promise<void> {
  if (manager === null) return;
  const message = error instanceof Error ? error.message : String(error);
  if (lacksAddress(error)) {
    manager.status(`Waits for its address: ${message}`);
    // `systemctl start` must not fail for want of a network: systemd retries until that is there.
    manager.ready();
  } else {
    manager.ended(exitCode, message);
  }
  await manager.close();
}

function lacksAddress(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return ('code' in error && NO_ADDRESS.has(error.code)) || lacksAddress(error.cause);
}
