/** Finds and parses scenario files. Reports every error with its line number and a remedy. */
import fs from 'node:fs';
import path from 'node:path';
import { detectTemplate } from '../../../common/config/near-misses.ts';
import { readTextFile } from '../../../common/config/text-file.ts';
import type { BoardSpec } from '../boards/boards.ts';
import type { FaultKind } from '../boards/faults.ts';
import { BUSY, MIXED } from '../clients/mixed-workload.ts';
import { DIGESTS } from '../course/digests.ts';
import { ELECTED_COMMAND } from '../course/elected-command.ts';
import { ELECTION } from '../course/election.ts';
import { GENERALS } from '../course/generals.ts';
import { QUORUM } from '../course/quorum.ts';
import { REGISTRY } from '../course/registry.ts';
import { STATE_MACHINE } from '../course/state-machine.ts';
import { VECTOR } from '../course/vector.ts';
import { DEFAULT_GUARANTEES, expandGuarantees, Guarantee } from '../guarantees/catalog.ts';
import { ClientGuarantee } from '../guarantees/client-guarantees.ts';
import type { Workload } from '../workload.ts';
import { estimatePlanSize } from './plan.ts';
import { LAYOUT_KEYS, readLayout } from './read-layout.ts';
import {
  type Action,
  type FaultStep,
  MINUTES_MAX,
  OPEN_STEP,
  type Scenario,
  type Step,
} from './scenario.ts';
import { parseAction } from './sentences.ts';
import { didYouMean, formatSuggestion, quote, ScenarioValueError } from './value-error.ts';
import {
  hasEntries,
  parseCount,
  readSentence,
  readText,
  stripYamlComments,
  type YamlValue,
  YamlValues,
} from './yaml-values.ts';

export const SCENARIO_KEYS = [
  'title',
  'lesson',
  ...LAYOUT_KEYS,
  'clients',
  'workload',
  'from the start',
  'steps',
  'must hold',
  'must break',
];

const WORKLOADS = [
  MIXED,
  BUSY,
  VECTOR,
  STATE_MACHINE,
  QUORUM,
  ELECTION,
  GENERALS,
  DIGESTS,
  REGISTRY,
  ELECTED_COMMAND,
];
const FILE_BYTES_MAX = 64 * 1024;
const CLIENTS_MAX = 16;
const STEPS_MAX = 1000;

/** The message is shown to the user and has one line per error. */
export class ScenarioError extends Error {}

/** Throws ScenarioError or TextFileError. For real boards, steps may name any server id. */
export function readScenario(file: string, isReal = false): Scenario {
  return parseScenario(file, readTextFile(file, FILE_BYTES_MAX, stripYamlComments), isReal);
}

export function listScenarioNames(folder: string): string[] {
  return fs
    .readdirSync(folder)
    .filter((file) => file.endsWith('.yaml'))
    .map((file) => path.parse(file).name)
    .sort();
}

/** Takes the name of a scenario in `folder`, or a path. Throws like `readScenario`. */
export function findScenario(folder: string, nameOrFile: string, isReal = false): Scenario {
  const names = listScenarioNames(folder);
  if (names.includes(nameOrFile)) return readScenario(path.join(folder, `${nameOrFile}.yaml`));
  if (/[./\\]/.test(nameOrFile) || fs.existsSync(nameOrFile))
    return readScenario(nameOrFile, isReal);
  const file = [`${nameOrFile}.yaml`, `${nameOrFile}.yml`].find((it) => fs.existsSync(it));
  throw new ScenarioError(
    `${quote(nameOrFile)} is neither a scenario nor a file; ` +
      (file === undefined ? formatSuggestion(nameOrFile, names) : didYouMean(file)),
  );
}

export function parseScenario(file: string, text: string, isReal = false): Scenario {
  const yaml = new YamlValues(text);
  const scenario = yaml.problems.length === 0 ? buildScenario(yaml, file, text, isReal) : null;
  if (scenario !== null && yaml.problems.length === 0) return scenario;
  const errors = yaml.problems.sort((a, b) => a.line - b.line);
  const lines = text.split('\n');
  const messages = errors.map((it) => {
    // Single braces and brackets are YAML syntax, not template placeholders.
    const template = detectTemplate(/(\{\{|\$\{).*/.exec(lines[it.line - 1] ?? '')?.[0] ?? '');
    return `${file}:${it.line}: ${template ?? it.text}`;
  });
  throw new ScenarioError(messages.join('\n'));
}

function buildScenario(yaml: YamlValues, file: string, text: string, isReal: boolean): Scenario {
  const { name } = path.parse(file);
  const keys = yaml.entries(yaml.root, 'boards: 3');
  const workload = yaml.read(keys.get('workload'), parseWorkload) ?? MIXED;
  for (const [key, value] of keys) {
    if (!SCENARIO_KEYS.includes(key))
      yaml.addError(
        value,
        `${quote(key)} is not a scenario key; ${formatSuggestion(key, SCENARIO_KEYS)}`,
      );
    else if (workload.isModel && LAYOUT_KEYS.includes(key))
      yaml.addError(
        value,
        `the workload ${workload.name} is a model without boards; remove "${key}"`,
      );
  }
  if (!keys.has('steps') && !workload.isModel && yaml.problems.length === 0) {
    yaml.addError(yaml.root, 'this scenario has no steps; add "steps: unplug the leader for 3s"');
  }
  const { boards, config = {} } = workload.isModel ? { boards: [] } : readLayout(yaml, keys);
  yaml.read(keys.get('workload'), () => {
    if (workload !== MIXED && workload !== BUSY && boards.some(({ isSpare }) => isSpare))
      throw new ScenarioValueError(`the workload ${workload.name} needs boards without spares`);
    const requirement = workload.checkBoards?.(
      boards.map(({ isObserver = false }, index) => ({ sid: index + 1, isObserver })),
    );
    if (requirement)
      throw new ScenarioValueError(`the workload ${workload.name} needs ${requirement}`);
  });
  const reader = new StepReader(yaml, boards, workload, isReal);
  const initialFaults = yaml.list(keys.get('from the start'), (value) =>
    reader.initialFault(value),
  );
  const steps = reader.steps(keys.get('steps'));
  yaml.read(keys.get('steps'), () => {
    const { count, ms } = estimatePlanSize(steps, boards.length);
    if (reader.isOpenEnded && (steps.length > 1 || steps[0]?.type !== OPEN_STEP))
      throw new ScenarioValueError(`"${OPEN_STEP}" must be the only step; remove the others`);
    if (reader.isOpenEnded && workload !== MIXED && workload !== BUSY)
      throw new ScenarioValueError(`"${OPEN_STEP}" needs the workload mixed or busy`);
    if (count > STEPS_MAX)
      throw new ScenarioValueError(
        `the scenario has more than ${STEPS_MAX} steps; use fewer repetitions`,
      );
    if (ms > MINUTES_MAX * 60_000)
      throw new ScenarioValueError(`the steps take more than ${MINUTES_MAX} minutes; shorten them`);
  });
  const { faultKinds } = reader;
  const hasTimedCards =
    faultKinds.has('busyCard') ||
    faultKinds.has('cardRate') ||
    (faultKinds.has('slowCard') && boards.some(({ program }) => program === 'apache'));
  return {
    name,
    title: yaml.read(keys.get('title'), readText) ?? name,
    lesson: yaml.read(keys.get('lesson'), readText) ?? '',
    text,
    warnings: yaml.warnings.map((it) => `${file}:${it.line}: ${it.text}`),
    layout: { boards, config, portKeys: workload.portKeys ?? [], hasTimedCards },
    clients:
      yaml.read(keys.get('clients'), (value) =>
        parseCount(readSentence(value), '"clients"', CLIENTS_MAX),
      ) ?? boards.length,
    workload,
    initialFaults,
    steps,
    isOpenEnded: reader.isOpenEnded,
    guarantees: readGuarantees(yaml, keys, workload, faultKinds.has('power')),
  };
}

function parseWorkload(value: YamlValue): Workload {
  const name = readSentence(value);
  const workload = WORKLOADS.find((candidate) => candidate.name === name);
  if (workload !== undefined) return workload;
  const names = WORKLOADS.map((candidate) => candidate.name);
  throw new ScenarioValueError(
    `${quote(name)} is not a workload; ${formatSuggestion(name, names)}`,
  );
}

function readGuarantees(
  yaml: YamlValues,
  keys: ReadonlyMap<string, YamlValue>,
  workload: Workload,
  hasPowerCut: boolean,
): Scenario['guarantees'] {
  const broken = yaml
    .list(keys.get('must break'), (value) => expandGuarantees(readSentence(value), workload))
    .flat();
  const held = yaml
    .list(keys.get('must hold'), (value) => {
      const sentence = readSentence(value);
      const expanded = expandGuarantees(sentence, workload);
      if (
        sentence === DEFAULT_GUARANTEES ||
        !expanded.some((guarantee) => broken.includes(guarantee))
      )
        return expanded;
      throw new ScenarioValueError(
        `${quote(sentence)} is also listed under "must break"; remove one entry`,
      );
    })
    .flat();
  const all = new Set([
    ...(keys.has('must hold') ? held : expandGuarantees(DEFAULT_GUARANTEES, workload)),
    ...broken,
  ]);
  // If durability must hold and a step cuts power, also check that writes survive the power cut.
  // That verdict is `not tried` if the boards are plain processes, which cannot lose power.
  const { durability } = ClientGuarantee;
  if (hasPowerCut && all.has(durability) && !broken.includes(durability))
    all.add(Guarantee.powerCut);
  return [...all].map((guarantee) => ({
    promise: guarantee,
    expected: broken.includes(guarantee) ? 'broken' : 'held',
  }));
}

class StepReader {
  readonly faultKinds = new Set<FaultKind>();
  isOpenEnded = false;
  private readonly yaml: YamlValues;
  private readonly boards: readonly BoardSpec[];
  private readonly workload: Workload;
  private readonly isReal: boolean;
  /** "That board" requires an earlier step that specifies a board. */
  private isBoardNamed = false;

  constructor(yaml: YamlValues, boards: readonly BoardSpec[], workload: Workload, isReal: boolean) {
    this.isReal = isReal;
    this.yaml = yaml;
    this.boards = boards;
    this.workload = workload;
  }

  steps(list: YamlValue | undefined): Step[] {
    return this.yaml
      .list(list, (value): Step[] => {
        if (!hasEntries(value)) return [this.action(value)];
        return [...this.yaml.entries(value, '3 times:')].map(([head, body]) =>
          this.block(head, body),
        );
      })
      .flat();
  }

  initialFault(value: YamlValue): FaultStep {
    const step = this.action(value);
    if (step.type !== 'fault' || step.time !== undefined)
      throw new ScenarioValueError(
        '"from the start" allows only faults without a duration; move this to "steps"',
      );
    if (/leader|follower|observer/.test(step.sentence))
      throw new ScenarioValueError('boards have no roles before the start; list them by number');
    return step;
  }

  private block(head: string, body: YamlValue): Step {
    this.isBoardNamed ||= head === 'for each board';
    if (head === 'for each board' || head === 'one of')
      return { type: head, steps: this.steps(body) };
    const [, times] = /^(\S+) times?$/.exec(head) ?? [];
    if (times !== undefined)
      return {
        type: 'repeat',
        steps: this.steps(body),
        times: parseCount(times, 'the repeat count', STEPS_MAX),
      };
    throw new ScenarioValueError(
      `${quote(head)} takes no colon; write a step as one sentence, or start a block with "3 ` +
        'times:", "one of:" or "for each board:"',
    );
  }

  private action(value: YamlValue): Action {
    const step = parseAction(
      readSentence(value),
      this.boards,
      this.workload.steps ?? [],
      this.isReal,
    );
    this.isOpenEnded ||= step.type === OPEN_STEP;
    if (step.type !== 'fault' && step.type !== 'replace') return step;
    const ambiguousTarget = step.target.find(
      (part) => part === 'that board' || part === 'the others',
    );
    if (ambiguousTarget !== undefined && !this.isBoardNamed && this.yaml.problems.length === 0) {
      throw new ScenarioValueError(
        `no earlier step specifies a board, so "${ambiguousTarget}" is ambiguous; ` +
          'specify the board',
      );
    }
    this.isBoardNamed = true;
    if (step.type === 'fault') this.faultKinds.add(step.createFault([], []).kind);
    return step;
  }
}
