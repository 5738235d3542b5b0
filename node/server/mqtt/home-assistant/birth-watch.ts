/**
 * Listens for the birth message that Home Assistant publishes when it connects to the broker. The
 * topic is outside the base topic, so this needs a separate connection: see publish-batch.ts.
 */
import type { Cancel, Timers } from '../../../core/clock.ts';
import type { BridgeLimits } from '../limits.ts';
import { openQuietLink, type QuietLinkOptions } from './publish-batch.ts';

interface BirthWatchOptions extends QuietLinkOptions {
  readonly clock: Timers;
  readonly limits: BridgeLimits;
}

const BIRTH = Buffer.from('online');

export function watchBirth(
  options: BirthWatchOptions,
  prefix: string,
  onBirth: () => void,
): Cancel {
  let cancel: Cancel;
  // The devices are retained, so there is no hurry, and the broker may keep refusing the topic.
  const retryLater = (): void => {
    cancel();
    cancel = options.clock.after(options.limits.discoveryRetryMs, listen);
  };
  const listen = (): void => {
    const link = openQuietLink(options, '-birth', {
      onUp: () => link.subscribe(`${prefix}/status`, 0, (refusal) => refusal && retryLater()),
      onDown: (loss) => loss && retryLater(),
      onUnreachable: retryLater,
      onMessage: (_topic, payload, isRetained) => !isRetained && BIRTH.equals(payload) && onBirth(),
    });
    cancel = () => void link.stop();
    link.start();
  };
  listen();
  return () => cancel();
}
