/** "Did you mean" corrects misspellings and never suggests a different meaning. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nearestKnownKey } from '../../../../node/common/config/keys/known-keys.ts';
import { createProgram } from '../../../../node/tools/cli/command-line.ts';
import { parseScenario } from '../../../../node/tools/lab/scenario/read-scenario.ts';

type Cases = Record<string, string | undefined>;

function check(suggest: (typed: string) => string | undefined, cases: Cases): void {
  const actual = Object.keys(cases).map((typed) => [typed, suggest(typed)]);
  assert.deepEqual(Object.fromEntries(actual), cases);
}

function suggestInScenario(text: string): string | undefined {
  try {
    parseScenario('f', text);
  } catch (error) {
    return /did you mean "(.*)"\?/.exec(String(error))?.[1];
  }
  assert.fail(`accepted: ${text}`);
}

test('suggests corrections for scenario guarantees', () => {
  check((typed) => suggestInScenario(`steps: wait 1s\nmust hold: ${typed}`), {
    'no write is lost': 'no acknowledged write is lost',
    'no sesion expires': 'no session expires',
    'writes pase for at most 500ms': 'writes pause for at most 500ms',
    'writes pause for at least 2s': undefined,
    'a session expires': undefined,
    'a majority acknowledges no write': undefined,
    'no read is done twice': undefined,
  });
});

test('suggests corrections for scenario steps and board names', () => {
  check((typed) => suggestInScenario(`steps: ${typed}`), {
    'pull the plug of the leader': 'unplug the leader',
    'haet board 2 to 70 degrees': 'heat board 2 to 70 degrees',
    'kil board 1 and board 3': 'kill board 1 and board 3',
    'wiat 5s': 'wait 5s',
    'wait for the leader': 'wait for a leader',
    'kill bord 3': 'board 3',
    'kill the follower': 'a follower',
    'kill the observers': undefined,
    'cool the leader to 40 degrees': undefined,
    'downgrade the leader': undefined,
    'make the card of the leader writable': undefined,
    'set clock of the leader back by 5h': undefined,
  });
});

test('suggests corrections for zoo.cfg keys', () => {
  check(nearestKnownKey, {
    maxClientCnxn: 'maxClientCnxns',
    max_sesion_timout: 'maxSessionTimeout',
    'picket.heartbeat.interval': 'picket.heartbeat.intervalMs',
    'picket.mqtt.user': 'picket.mqtt.username',
    'sever.2': 'server.2',
    minClientCnxns: undefined,
    syncLimitMs: undefined,
    logDir: 'log.dir',
    'admin.disableServer': undefined,
    'picket.flash.dailyBudgetGb': undefined,
    'picket.isos.host': undefined,
    'picket.tree.bytesMin': undefined,
  });
});

test('suggests corrections for commands and options', (t) => {
  const write = t.mock.method(process.stderr, 'write', () => true);
  const suggest = (typed: string): string | undefined => {
    assert.throws(() => createProgram('picket', () => 0).parse(typed.split(' '), { from: 'user' }));
    return /Did you mean (.*)\?/.exec(String(write.mock.calls.at(-1)?.arguments[0]))?.[1];
  };
  check(suggest, {
    stauts: 'status',
    'status --sever=x': '--server',
    start: undefined,
    'members zoo.cfg --force': undefined,
    'power off board2 --force': undefined,
    'power off board2 --no': undefined,
  });
});
