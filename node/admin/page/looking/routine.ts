/**
 * The peers list themselves in the registry whenever they start. Among the changes of the whole
 * tree that would bury what people have changed, so it shows only from /ISoS down.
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
