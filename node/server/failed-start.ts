/** Tells systemd why a peer or a host could not start. */
import { errorMessage } from '../core/system-error.ts';
import type { ServiceManager } from '../net/local/service-manager.ts';

/** Resolves when systemd has heard it, so that the process may end. */
export async function reportFailedStart(
  manager: ServiceManager | null,
  exitCode: number,
  error: unknown,
): Promise<void> {
  if (manager === null) return;
  manager.ended(exitCode, errorMessage(error));
  await manager.close();
}
