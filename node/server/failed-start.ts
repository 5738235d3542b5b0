/** Tells systemd why a peer or a host could not start. */
import { errorMessage } from '../core/system-error.ts';
import type { ServiceManager } from '../net/local/service-manager.ts';

/** Reports a startup error to systemd. Resolves when the process can exit. */
export async function reportFailedStart(
  manager: ServiceManager | null,
  exitCode: number,
  error: unknown,
): Promise<void> {
  if (manager === null) return;
  manager.ended(exitCode, errorMessage(error));
  await manager.close();
}
