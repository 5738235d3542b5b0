/** Runs the oracle for gaps and duplicates: a subscriber's rule that shares no code with Picket. */
import { Script } from 'node:vm';
import { readFile } from '../repository/source-files.ts';
import type { ReceivedEvent } from './mqtt.ts';

/** The part of an MQTT.js client that the rule uses. */
export interface RuleClient {
  readonly connected: boolean;
  on(event: 'message', listener: (topic: string, payload: Buffer) => void): unknown;
  subscribe(topics: never): unknown;
}

let script: Script | undefined;

/**
 * A subscriber that follows the rule. Give it an MQTT.js client that is not subscribed yet, or no
 * client and call `receive`. The rule's timer runs only through `tick`.
 */
export class RuleSubscriber {
  /** What the rule reported, in order. */
  readonly reports: (ReceivedEvent | 'gap')[] = [];
  /** Passes a message to the rule, if it has no client. */
  receive: (topic: string, payload: string | Buffer) => void = () => {};
  /** One period of the rule's timer. A cursor counts once two ticks have passed without an event. */
  tick: () => void = () => {};

  constructor(client?: RuleClient) {
    script ??= compileRule();
    const setInterval = (tick: () => void): void => {
      this.tick = tick;
    };
    const manualClient: RuleClient = {
      connected: true,
      on: (_event, listener) => {
        this.receive = (topic, payload) => listener(topic, Buffer.from(payload));
      },
      subscribe: () => {},
    };
    script.runInThisContext()(setInterval)(
      client ?? manualClient,
      (event: ReceivedEvent) => this.reports.push(event),
      () => this.reports.push('gap'),
    );
  }

  get changes(): ReceivedEvent[] {
    return this.reports.filter((it) => it !== 'gap');
  }

  get gaps(): number {
    return this.reports.length - this.changes.length;
  }

  /** The path of each change, and `gap` for each gap. */
  get summary(): string[] {
    return this.reports.map((it) => (it === 'gap' ? it : (it.path ?? '')));
  }
}

function compileRule(): Script {
  const rule = readFile('test/fixtures/mqtt/subscriber-rule.js.txt');
  return new Script(`(setInterval) => {\n${rule.text}\nreturn follow;\n}`);
}
