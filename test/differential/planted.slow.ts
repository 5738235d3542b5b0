/**
 * Checks that the differential test can fail. It compares Picket with a Picket behind a proxy that
 * injects one bug, which must be found within a few rounds and shrunk to the relevant steps.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Tamper, TamperingProxy } from '../helpers/clients/tampering-proxy.ts';
import { Pair, startPicket } from './pair.ts';
import { type Failure, Session } from './session.ts';

const ROUNDS_MAX = 3;
const HEADER_BYTES = 16;
const STAT_BYTES = 68;
const VERSION_OFFSET = HEADER_BYTES + 32;
const ERR_OFFSET = 12;
const EVENT_XID = -1;
const NO_NODE = -101;
const BAD_VERSION = -103;

/** Runs the comparison through the tampering proxy. Returns the failure found, or null. */
async function runWithInjectedBug(tamper: () => Tamper): Promise<Failure | null> {
  const proxies: TamperingProxy[] = [];
  const start = async (): Promise<Pair> => {
    const [reference, tampered] = await Promise.all([startPicket(1), startPicket(1)]);
    const proxy = await TamperingProxy.listen(tampered.server(1).clientPort, tamper);
    proxies.push(proxy);
    return new Pair(reference, tampered, [proxy.port]);
  };
  const session = new Session({ servers: 1, start });
  try {
    for (let seed = 1; seed <= ROUNDS_MAX; seed += 1) {
      const failure = await session.round(seed);
      if (failure !== null) return failure;
    }
    return null;
  } finally {
    await session.stop();
    for (const proxy of proxies) proxy.close();
  }
}

function assertFound(failure: Failure | null, stepsMax: number, lines: RegExp): void {
  assert.notEqual(failure, null, 'the comparison finds the injected bug');
  assert.match(failure?.report ?? '', lines);
  assert.doesNotMatch(failure?.report ?? '', /does not fail on fresh servers/);
  const kept = failure?.kept.length ?? 0;
  assert.ok(kept <= stepsMax, `${kept} steps are left:\n${failure?.report}`);
}

test('detects a version that is too high by one', async () => {
  const failure = await runWithInjectedBug(() => (frame) => {
    const isStat =
      frame.length === HEADER_BYTES + STAT_BYTES && frame.readInt32BE(ERR_OFFSET) === 0;
    const version = isStat ? frame.readInt32BE(VERSION_OFFSET) : 0;
    if (version > 1) frame.writeInt32BE(version + 1, VERSION_OFFSET);
    return [frame];
  });
  assertFound(failure, 6, /Apache: .* vca 2\/.*\n +Picket: .* vca 3\//);
});

test('detects a wrong error code', async () => {
  const failure = await runWithInjectedBug(() => (frame) => {
    if (frame.readInt32BE(ERR_OFFSET) === BAD_VERSION) frame.writeInt32BE(NO_NODE, ERR_OFFSET);
    return [frame];
  });
  assertFound(failure, 6, /Apache: (\w+) err=-103 .*\n +Picket: \1 err=-101 /);
});

test('detects two events in the wrong order', async () => {
  const failure = await runWithInjectedBug(() => {
    let held: Buffer[] = [];
    return (frame) => {
      const isEvent = frame.readInt32BE(0) === EVENT_XID;
      if (isEvent && held.length === 0) {
        held = [frame];
        return [];
      }
      const frames = isEvent ? [frame, ...held] : [...held, frame];
      held = [];
      return frames;
    };
  });
  assertFound(failure, 12, /Apache: (event .*)\n.*\n +Apache: .*\n +Picket: \1\n/);
});
