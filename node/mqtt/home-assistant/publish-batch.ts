/**
 * Publishes retained messages on a separate, short-lived connection. Their topics are outside the
 * base topic, so the broker's ACL may forbid them, and some brokers then disconnect the client. On
 * the bridge's own connection, that would interrupt the events and trigger the last will.
 */
import type { Cancel } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { BrokerLink, LinkEvents } from '../broker-link.ts';

export type OpenLink = (events: LinkEvents, log: Log) => BrokerLink;

export interface BatchResult {
  /** The topics that the broker acknowledged without a refusal. */
  readonly accepted: ReadonlySet<string>;
  /** The reason for a failure; empty if the broker accepted all messages. */
  readonly problem: string;
}

/** Two, so that the link can also try the untrimmed password (`LinkOptions.verbatimPassword`). */
const ATTEMPTS_MAX = 2;

/** `messages` holds the payloads by topic. After a cancellation, `onDone` does not run. */
export function publishBatch(
  { openLink, log }: { readonly openLink: OpenLink; readonly log: Log },
  messages: ReadonlyMap<string, string>,
  onDone: (result: BatchResult) => void,
): Cancel {
  const remaining = [...messages];
  const accepted = new Set<string>();
  let problem = '';
  let attempts = 0;
  let isEnded = false;
  const end = (): void => {
    if (!isEnded) void link.stop();
    isEnded = true;
  };
  const finish = (reason: string): void => {
    if (isEnded) return;
    end();
    onDone({ accepted, problem: reason });
  };
  const publishNext = (): void => {
    const [topic, payload = ''] = remaining.shift() ?? [];
    if (topic === undefined) finish(problem);
    else if (!isEnded) {
      link.publish(topic, payload, true, (refusal) => {
        if (refusal === undefined) accepted.add(topic);
        else problem = refusal.text;
        publishNext();
      });
    }
  };
  const events: LinkEvents = {
    onUp: publishNext,
    onDown: (loss) => finish(loss?.reason ?? 'connection closed'),
    onUnreachable: (reason) => ++attempts === ATTEMPTS_MAX && finish(reason),
    onMessage: () => undefined,
  };
  // Log at debug level, or every batch would repeat a problem that the caller reports once.
  const debug: Log['debug'] = (message, fields) => log.debug(message, fields);
  const link = openLink(events, { debug, info: debug, warn: debug, error: debug });
  link.start();
  return end;
}
