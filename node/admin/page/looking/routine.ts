/**
 * Servers register themselves in the service registry on every start. That would bury user changes
 * in the history of /, so these changes appear only in the history of /ISoS and below.
 */
import { isWithin, OWN_SERVICE } from '../../../isos/paths.ts';
import type { RecordedChange } from '../memory/change-memory.ts';

export function* withoutRoutine(
  changes: Iterable<RecordedChange>,
  top: string,
): Generator<RecordedChange> {
  for (const change of changes) if (top !== '/' || !isRoutine(change)) yield change;
}

function isRoutine({ kind, path }: RecordedChange): boolean {
  if (path.startsWith(`${OWN_SERVICE}/server`)) return kind === 'created' || kind === 'deleted';
  return kind === 'created' && isWithin(OWN_SERVICE, path);
}
