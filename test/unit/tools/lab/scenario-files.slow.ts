/** Tests scenario files: sentence parsing, error reporting and seeded plans. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { Guarantee } from '../../../../node/tools/lab/guarantees/catalog.ts';
import { ClientGuarantee } from '../../../../node/tools/lab/guarantees/client-guarantees.ts';
import { estimatePlanSize, expandSteps } from '../../../../node/tools/lab/scenario/plan.ts';
import {
  findScenario,
  listScenarioNames,
  parseScenario,
  readScenario,
  SCENARIO_KEYS,
  ScenarioError,
} from '../../../../node/tools/lab/scenario/read-scenario.ts';
import type { FaultStep } from '../../../../node/tools/lab/scenario/scenario.ts';
import { STEP_EXAMPLES } from '../../../../node/tools/lab/scenario/sentences.ts';
import { resolveTarget } from '../../../../node/tools/lab/scenario/targets.ts';
import { encodeAsText } from '../../../helpers/commands/saved-forms.ts';
import { blocksOf, codesIn, pages, rowsOf } from '../../../helpers/repository/pages.ts';
import { ROOT, readFile } from '../../../helpers/repository/source-files.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const BUNDLED = path.join(ROOT, 'deploy/lab');

function faultStep(sentence: string): FaultStep {
  const [step] = parseScenario('f', `racks:\n  A: [1, 2]\n  b: board 3\nsteps: ${sentence}`).steps;
  assert.ok(step?.type === 'fault');
  return step;
}

function parseErrors(text: string): string[] {
  try {
    parseScenario('f', text);
    return [];
  } catch (error) {
    if (error instanceof ScenarioError) return error.message.split('\n');
    throw error;
  }
}

test('a sentence is parsed into a fault and a duration', () => {
  const faults = {
    'Heat board 1 to 90 °C.': { kind: 'heat', sids: [1], celsius: 90 },
    'set the clock of board 1 back by 1.5 minutes': { kind: 'clock', sids: [1], byMs: -90_000 },
    'drop what board 1 sends to board 2': { kind: 'oneWay', from: [1], to: [2] },
    'drop what board 1 receives from board 2': { kind: 'oneWay', from: [2], to: [1] },
    'slow the card of board 1 by 20 ms for 1s': { kind: 'slowCard', sids: [1], delayMs: 20 },
    'limit the card of board 1 to 0.5 MB/s': { kind: 'cardRate', sids: [1], bytesPerSecond: 5e5 },
    'limit the link of board 1 to 8Mbit/s for 1s to 2s': {
      kind: 'linkRate',
      sids: [1],
      bytesPerSecond: 1e6,
    },
    'keep the card of board 1 busy for 7s': { kind: 'busyCard', sids: [1] },
    'add 45ms of jitter to the link of board 1': { kind: 'jitter', sids: [1], medianMs: 45 },
  };
  for (const [sentence, fault] of Object.entries(faults))
    assert.deepEqual(faultStep(sentence).createFault([1], [2]), fault);
  assert.deepEqual(faultStep('kill board 1 for 500ms to 2s').time, { minMs: 500, maxMs: 2000 });
  assert.deepEqual(faultStep('restart board 1').time, { minMs: 0, maxMs: 0 });
  assert.equal(faultStep('stop board 1').time, undefined);
});

test('targets resolve by role and rack, and random targets skip faulty boards', () => {
  const boards = [
    { sid: 1, state: 'following', domains: { rack: 'a' }, hasFault: true },
    { sid: 2, state: 'leading', domains: { rack: 'a' }, hasFault: false },
    { sid: 3, state: 'following', domains: { rack: 'b' }, hasFault: false },
  ] as const;
  const targets = {
    'the leader’s rack': [1, 2],
    'rack B': [3],
    'a follower and the leader': [2, 3],
    'the followers': [1, 3],
    'a follower and a follower': null,
  };
  for (const [target, sids] of Object.entries(targets)) {
    assert.deepEqual(
      resolveTarget(
        faultStep(`kill ${target}`).target,
        { boards, leader: 2, lastTargets: [] },
        new Prng(1),
      ),
      sids,
      target,
    );
  }
});

test('all errors in a file are reported together, each with line and remedy', () => {
  const lines: readonly (readonly [string, RegExp?])[] = [
    ['bords: 5', /did you mean "boards"/],
    ['clients: many', /whole number from 1 to 16/],
    ['clients: 2', /already set on line 2/],
    ['observers: 2', /which boards are observers, not how many/],
    ['settings:'],
    ['  ticktime: 100', /did you mean "tickTime"/],
    ['  picket.mqtt.url: x', /may set only timeouts, limits/],
    ['  initLimit: -3', /initLimit: must be from 1 to \d+ ticks/],
    ['steps:'],
    ['  - unplg board 2 for 1s', /did you mean "unplug board 2"/],
    ['  - plug in board 2', /"for 3s".*"repair everything"/],
    ['  - start board 2', /"repair everything"/],
    ['  - kill board 4', /from 1 to 3/],
    ['  - wait 3', /number and unit/],
    ['  - wait 1,5s', /like 500ms, 1.5s/],
    ['  - wait 3s to 1s', /write "1s to 3s"/],
    ['  - unplug rack a', /under "racks"/],
    ['  - cut board 1 from boards 1 and 2', /one side only/],
    ['  - replace board 1 with board 3', /not a spare.*under "spares"/],
    ['  - limit the link of board 1 to 10MB/s', /bandwidth is "10mb\/s".*to 1000Mbit\/s/],
    ['  - limit the card of board 1 to 0MB/s', /card speed.*from 0.1MB\/s/],
    ['  - keep the card of board 1 busy', /needs a duration/],
    ['  - add 2s of jitter to the link of board 1', /maximum is 1s/],
    ['  - grow the tree to 41MB', /tree size.*to 40MB/],
    ['  - wait: 2s', /takes no colon/],
    ['must break: at most two elections take place', /write a whole number/],
    ['software: apachee', /did you mean "apache"/],
    ['must hold: no write is lost', /did you mean "no acknowledged write is lost"/],
  ];
  const errors = parseErrors(lines.map(([line]) => line).join('\n'));
  for (const [index, [, remedy]] of lines.entries()) {
    if (remedy)
      assert.match(errors.shift() ?? '', new RegExp(`^f:${index + 1}: .*${remedy.source}`));
  }
  assert.deepEqual(errors, []);
  assert.match(parseErrors('steps:\n\t- wait 1s').join(), /^f:2: .*indent with spaces/);
  assert.match(parseErrors('steps: kill that board').join(), /no earlier step specifies a board/);
  assert.match(
    parseErrors('steps: {999 times: {999 times: wait 0s}}').join(),
    /more than 1000 steps/,
  );
  assert.match(parseErrors('steps: {4 times: wait 8m}').join(), /more than 30 minutes/);
});

test('boards and guarantees that do not fit the workload are errors', () => {
  const remedies = {
    'boards: 1\nworkload: quorum': /at least 2 boards/,
    'boards: 1\nworkload: election': /3, 5, 7 or 9 boards/,
    'boards: 4\nworkload: election': /3, 5, 7 or 9 boards/,
    'observers: board 3\nworkload: election': /no observers/,
    'boards: 2\nobservers: board 2': /at least two voting boards/,
    'spares: board 3\nworkload: quorum': /without spares/,
    'boards: 2\nspares: board 2': /at least two voting boards/,
    'software: {board 1: apache}\nspares: board 3': /cannot be combined with "software"/,
    'settings: {picket.voters: 3}\nsoftware: {board 1: apache}': /picket.voters cannot be combined/,
    'settings:\n  picket.voters: 3\n  picket.cluster.tls: accept':
      /needs picket.cluster.tls=require/,
    'workload: election\nmust hold: writes go on during the fault': /does not write continuously/,
    'workload: registry\nmust hold: a minority acknowledges no write':
      /does not write continuously/,
    'workload: quorum\nmust hold: no election takes place': /does not write continuously/,
    'workload: digests\nmust hold: writes pause for at most 5s': /does not write continuously/,
  };
  for (const [text, remedy] of Object.entries(remedies))
    assert.match(
      parseErrors(`${text}\nsteps: wait 1s`).join(),
      new RegExp(`^f:2: .*${remedy.source}`),
    );
});

test('only scenarios that need timed cards depend on FUSE', () => {
  const slow = 'steps: slow the card of board 3 by 1s';
  const texts = [slow, `software: apache\n${slow}`, 'steps: keep the card of board 1 busy for 1s'];
  assert.deepEqual(
    texts.map((text) => parseScenario('f', text).layout.hasTimedCards),
    [false, true, true],
  );
});

test('a scenario pasted from a web page is accepted', () => {
  const { layout, steps } = parseScenario(
    'f',
    '```yaml\nBoards:\xa05\nsteps:\n\xa0 – “wait 1s”\n```',
  );
  assert.deepEqual([layout.boards.length, steps[0]?.type], [5, 'wait']);
});

test('a corrupted file is either accepted or rejected with a line number', () => {
  const prng = new Prng(1);
  const texts = listScenarioNames(BUNDLED).map((name) =>
    findScenario(BUNDLED, name).text.replace(/^.*?\n\n/s, ''),
  );
  for (let round = 0; round < 300; round += 1) {
    const text = prng.pick(texts);
    const at = prng.below(text.length);
    const damaged =
      text.slice(0, at) +
      prng.pick([...':-[{*&!"\n 0', ': ', '\n- ']) +
      text.slice(at + prng.below(9));
    for (const line of parseErrors(damaged)) assert.match(line, /^f:[1-9]\d*: /, damaged);
  }
});

test('a seed reproduces its plan, with durations in the specified ranges', () => {
  const { steps } = findScenario(BUNDLED, 'bad-day');
  const plan = expandSteps(steps, [1, 2, 3], 7);
  assert.deepEqual(expandSteps(steps, [1, 2, 3], 7), plan);
  assert.notDeepEqual(expandSteps(steps, [1, 2, 3], 8), plan);
  assert.equal(plan.length, estimatePlanSize(steps, 3).count);
  for (const { action, ms = -1 } of plan) {
    if (action.type === 'wait') assert.ok(ms >= action.time.minMs && ms <= action.time.maxMs);
  }
  const perBoardSteps = parseScenario('f', 'steps: {for each board: restart that board}').steps;
  assert.deepEqual(
    expandSteps(perBoardSteps, [4, 7], 1).map(({ board }) => board),
    [4, 7],
  );
});

test('"the usual promises" excludes guarantees that a workload breaks on purpose', () => {
  for (const name of ['vector', 'generals']) {
    const steps = name === 'vector' ? 'steps: wait 1s' : '';
    const { guarantees } = parseScenario('f', `workload: ${name}\n${steps}`);
    for (const { promise, expected } of findScenario(BUNDLED, name).guarantees) {
      const isDefault = guarantees.some((it) => it.promise === promise);
      assert.equal(isDefault, expected === 'held', promise);
    }
  }
});

test('a scenario that unplugs a board also checks the power cut guarantee', () => {
  const checksPowerCut = (step: string): boolean =>
    parseScenario('f', `steps: ${step}`).guarantees.some(
      ({ promise }) => promise === Guarantee.powerCut,
    );
  assert.deepEqual(
    [checksPowerCut('unplug board 1'), checksPowerCut('kill board 1')],
    [true, false],
  );
});

test('the manual lists every key, step, guarantee and scenario, and its examples are valid', () => {
  const page = readFile('docs/reference/lab-scenarios.md');
  const listed = (column: string): string[] =>
    rowsOf(page.text, column)
      .flatMap(([cell]) => codesIn(cell))
      .sort();
  assert.deepEqual(listed('key'), [...SCENARIO_KEYS].sort());
  assert.deepEqual(listed('step'), [...STEP_EXAMPLES].sort());
  assert.deepEqual(
    listed('guarantee'),
    [
      ...Object.values({ ...Guarantee, ...ClientGuarantee }),
      'writes pause for at most 2s',
      'at most 2 elections take place',
      'damaged data is repaired within 10s',
    ].sort(),
  );
  const examples = blocksOf(page)
    .filter(({ language }) => language === 'yaml')
    .map(({ text }) => text);
  const software = { 'board 1': 'other' };
  const steps = listed('step').filter((step) => !/^(replace|let) /.test(step));
  const others = listed('step').filter((step) => !steps.includes(step));
  examples.push(
    JSON.stringify({ software, steps, 'must hold': listed('guarantee') }),
    ...others.map((step) => JSON.stringify({ boards: 4, spares: 'board 4', steps: step })),
  );
  assert.deepEqual(examples.flatMap(parseErrors), []);
  const manual = pages()
    .map(({ text }) => text)
    .join();
  for (const name of listScenarioNames(BUNDLED))
    assert.ok(manual.includes(name) && findScenario(BUNDLED, name).lesson !== '', name);
});

test('an unexpanded template is reported', () => {
  const errors = parseErrors('boards: {{ n }}\nsteps: wait 1s').join();
  assert.match(errors, /^f:1: \{\{ n }} is an unexpanded template/);
});

test('a scenario parses identically in every editor encoding', () => {
  const dir = tempDir();
  const forms = encodeAsText('title: Küche\nboards: 5\nsteps:\n  - heat board 4 to 90 °C\n');
  // Indentation is significant in YAML.
  forms.delete('blanks');
  for (const [form, bytes] of forms) {
    fs.writeFileSync(path.join(dir, 'f.yaml'), bytes);
    const { title, steps } = readScenario(path.join(dir, 'f.yaml'));
    assert.deepEqual([title, steps.length], ['Küche', 1], form);
  }
});

test('only the comments of a scenario may be in Latin-1', () => {
  const file = path.join(tempDir(), 'f.yaml');
  const read = (start: string) => {
    fs.writeFileSync(file, `${start}\nsteps:\n  - heat board 1 to 90 C\n`, 'latin1');
    return readScenario(file);
  };
  assert.equal(read('# für\ntitle: Hot # für').title, 'Hot');
  for (const start of ['# für\ntitle: "a # für"', 'lesson: |\n  # für'])
    assert.throws(() => read(start), /f\.yaml has text that is not UTF-8 on line 2/);
});
