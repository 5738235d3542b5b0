/**
 * Finds out whether a message makes the broker disconnect, on a short-lived connection without a
 * last will. On the bridge's own connection, each attempt would report the server as offline and
 * restart the publisher. A harmless message goes first, to tell a refusal from an outage.
 */
import type { Cancel } from '../../core/clock.ts';
import type { BrokerLink, LinkEvents, Payload } from './broker-link.ts';

/** `unknown`: the broker did not accept the connection or the harmless message, or is silent. */
export type TrialResult = 'accepted' | 'disconnected' | 'unknown';

export interface TrialOptions {
  /** For the harmless message. Nothing is retained on it or below it. */
  readonly probeTopic: string;
  readonly newLink: (events: LinkEvents) => BrokerLink;
}

/** After a cancellation, `onResult` does not run. */
export function runTrial(
  { probeTopic, newLink }: TrialOptions,
  topic: string,
  payload: () => Payload,
  onResult: (result: TrialResult) => void,
): Cancel {
  let isSent = false;
  let isEnded = false;
  const end = (): void => {
    isEnded = true;
    void link.stop();
  };
  const finish = (result: TrialResult): void => {
    if (isEnded) return;
    end();
    onResult(result);
  };
  const link = newLink({
    onUp: () =>
      link.publish(probeTopic, '{}', false, (refusal) => {
        if (isEnded || refusal !== undefined) return finish('unknown');
        isSent = true;
        // Not retained, so that it cannot overwrite a later message of the other connection.
        link.publish(topic, payload(), false, () => finish('accepted'));
      }),
    onDown: (loss) => finish(isSent && loss?.isTimeout === false ? 'disconnected' : 'unknown'),
    onUnreachable: () => finish('unknown'),
    onMessage() {},
  });
  link.start();
  return end;
}
