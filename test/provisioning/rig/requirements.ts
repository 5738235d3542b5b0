/** Checks whether this machine can boot virtual boards. */
import { virtualUnavailableReason } from '../../../node/tools/lab/boards/virtual/requirements.ts';
import { softwareMissing } from '../../helpers/interop/software.ts';

/** The reason why this machine cannot run a rig, if any. */
export function rigSkipReason(): string | undefined {
  return softwareMissing(['boards']) ?? virtualUnavailableReason();
}
