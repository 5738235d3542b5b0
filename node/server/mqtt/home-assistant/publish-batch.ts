/**
 * Publishes retained messages on a separate, short-lived connection. Their topics are outside the
 * base topic, so the broker's ACL may forbid them, and some brokers then disconnect the client. On
 * the bridge's own connection, that would interrupt the events and trigger the last will.
 */
import type { Cancel } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import type { BrokerLink, LinkEvents } from '../broker-link.ts';

export type OpenLink = (events: LinkEvents, log: Log, clientIdSuffix: string) => BrokerLink;

export interface QuietLinkOptions {
  readonly openLink: OpenLink;
  readonly log: Log;
}

export interface BatchResult {
  /** The topics that the broker acknowledged without a refusal. */
  readonly accepted: ReadonlySet<string>;
  /** The reason for a failure; empty if the broker accepted all messages. */
  readonly problem: string;
}

/** `messages` holds the payloads by topic. After a cancellation, `onDone` does not run. */
export function publishBatch(
  options: QuietLinkOptions,
  messages: ReadonlyMap<string, string>,
  onDone: (result: BatchResult) => void,
): Cancel {
  const remaining = [...messages];
  const accepted = new Set<string>();
  let problem = '';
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
    onUnreachable: finish,
    onMessage: () => undefined,
  };
  const link = openQuietLink(options, '-discovery', events);
  link.start();
  return end;
}

/** Logs at debug level, or every attempt would repeat the same problem. */
export function openQuietLink(
  { openLink, log }: QuietLinkOptions,
  clientIdSuffix: string,
  events: LinkEvents,
): BrokerLink {
  const debug: Log['debug'] = (message, fields) => log.debug(message, fields);
  return openLink(events, { debug, info: debug, warn: debug, error: debug }, clientIdSuffix);
}
