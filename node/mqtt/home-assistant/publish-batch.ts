/**
 * Publishes retained messages on a short-lived connection. They lie outside the base topic, and
 * some brokers disconnect a client that their ACL refuses. On the bridge's own connection, that
 * would interrupt the events and trigger the last will.
 */
import type { Cancel } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { BrokerLink, LinkEvents } from '../broker-link.ts';

export type OpenLink = (events: LinkEvents, log: Log) => BrokerLink;

export interface BatchResult {
  /** The topics that the broker acknowledged without a refusal. */
  readonly accepted: ReadonlySet<string>;
  /** Empty if it accepted all of them. */
  readonly problem: string;
}

/** The second attempt may use the untrimmed password (see `LinkOptions.verbatimPassword`). */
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
  // The caller reports a problem once, whereas the link would report it for each batch.
  const debug: Log['debug'] = (message, fields) => log.debug(message, fields);
  const link = openLink(events, { debug, info: debug, warn: debug, error: debug });
  link.start();
  return end;
}
