/** Parses the scenario keys that describe the boards: count, failure domains and software. */

import { hasTrait } from '../../../common/config/keys/key-traits.ts';
import { findKnownKey, nearestKnownKey } from '../../../common/config/keys/known-keys.ts';
import { type BoardSpec, hasAutomaticVoters, type Layout } from '../boards/boards.ts';
import { BOARDS_MAX, checkSettings } from '../boards/local/zoo-cfg.ts';
import { DOMAIN, parseTarget } from './targets.ts';
import { formatSuggestion, quote, ScenarioValueError } from './value-error.ts';
import {
  isText,
  parseCount,
  readSentence,
  readText,
  type YamlValue,
  type YamlValues,
} from './yaml-values.ts';

export const LAYOUT_KEYS = [
  'boards',
  'observers',
  'spares',
  'racks',
  'supplies',
  'software',
  'server lists',
  'settings',
];

/** These keys rule out reconfiguration. */
const STATIC_KEYS = ['software', 'server lists'];
const BOARDS_DEFAULT = 3;
const PROGRAMS = ['this', 'other', 'apache'] as const;

export function readLayout(yaml: YamlValues, keys: ReadonlyMap<string, YamlValue>): Layout {
  const boardCount = yaml.read(keys.get('boards'), (value) =>
    parseCount(readSentence(value), '"boards"', BOARDS_MAX),
  );
  // After an invalid count, allow the maximum, to avoid follow-up errors about board numbers.
  const length = boardCount ?? (keys.has('boards') ? BOARDS_MAX : BOARDS_DEFAULT);
  const boards = Array.from({ length }, (): BoardSpec => ({}));
  const readSids = (value: YamlValue | undefined): number[] =>
    yaml.list(value, (item) => parseSids(readSentence(item), boards)).flat();
  const updateBoards = (
    sids: readonly number[],
    to: (board: BoardSpec, sid: number) => BoardSpec,
  ): void => {
    for (const sid of sids)
      boards[sid - 1] = { ...boards[sid - 1], ...to(boards[sid - 1] ?? {}, sid) };
  };
  const forEachEntry = (
    key: string,
    example: string,
    read: (name: string, value: YamlValue) => void,
  ): void => {
    for (const [name, value] of yaml.entries(keys.get(key), example))
      yaml.read(value, () => read(name, value));
  };

  yaml.read(keys.get('observers'), (value) => {
    const names = yaml.list(value, readSentence).join(', ');
    if (/^\d+$/.test(names))
      throw new ScenarioValueError(
        `list which boards are observers, not how many: "board ${length}"`,
      );
    if (names === '') return;
    updateBoards(parseSids(names, boards), () => ({ isObserver: true }));
    if (boards.filter(({ isObserver }) => !isObserver).length < 2)
      throw new ScenarioValueError('observers need an ensemble; keep at least two voting boards');
  });
  yaml.read(keys.get('spares'), (value) => {
    const names = yaml.list(value, readSentence).join(', ');
    if (/^\d+$/.test(names))
      throw new ScenarioValueError(`list which boards are spares, not how many: "board ${length}"`);
    if (names === '') return;
    updateBoards(parseSids(names, boards), ({ isObserver }, sid) => {
      if (!isObserver) return { isSpare: true };
      throw new ScenarioValueError(`board ${sid} is an observer; list it under one key only`);
    });
    if (boards.filter(({ isObserver, isSpare }) => !isObserver && !isSpare).length < 2)
      throw new ScenarioValueError('spares need an ensemble; keep at least two voting boards');
    const conflict = STATIC_KEYS.find((key) => keys.has(key));
    if (conflict !== undefined)
      throw new ScenarioValueError(`"spares" cannot be combined with "${conflict}"; remove one`);
  });
  for (const [key, domain] of [
    ['racks', DOMAIN.rack],
    ['supplies', DOMAIN.supply],
  ] as const) {
    forEachEntry(key, 'a: boards 1 and 2', (name, value) => {
      if (!/^[\w-]{1,32}$/.test(name))
        throw new ScenarioValueError(
          `${quote(name)} is not a valid name; use one word of up to 32 letters (a to z) and ` +
            'digits',
        );
      updateBoards(readSids(value), ({ domains = {} }, sid) => {
        if (domain in domains)
          throw new ScenarioValueError(
            `board ${sid} is listed twice under "${key}"; remove one entry`,
          );
        return { domains: { ...domains, [domain]: name } };
      });
    });
  }
  const readSoftware = (target: string, value: YamlValue): void => {
    const name = readSentence(value);
    const program = PROGRAMS.find((known) => known === name);
    if (program === undefined)
      throw new ScenarioValueError(
        `the lab cannot run ${quote(name)}; ${formatSuggestion(name, PROGRAMS)}`,
      );
    updateBoards(parseSids(target, boards), () => ({ program }));
  };
  const software = keys.get('software');
  if (software !== undefined && isText(software))
    yaml.read(software, (value) => readSoftware('all boards', value));
  else forEachEntry('software', 'board 1: apache', readSoftware);
  forEachEntry('server lists', 'boards 1 and 2: boards 1, 2 and 3', (target, value) => {
    const servers = [...new Set(readSids(value))];
    updateBoards(parseSids(target, boards), (_, sid) => {
      if (servers.includes(sid)) return { servers };
      throw new ScenarioValueError(`board ${sid} is missing from its own list; add it`);
    });
  });
  const config = readSettings(yaml, keys.get('settings'));
  for (const key of hasAutomaticVoters({ config }) ? STATIC_KEYS : []) {
    const value = keys.get(key);
    if (value) yaml.addError(value, `picket.voters cannot be combined with "${key}"; remove one`);
  }
  return { boards, config };
}

function readSettings(yaml: YamlValues, settings: YamlValue | undefined): Record<string, string> {
  const config: Record<string, string> = {};
  const entries = yaml.entries(settings, 'tickTime: 2000', readText);
  for (const [key, value] of entries) {
    yaml.read(value, () => {
      if (findKnownKey(key) === undefined) {
        const nearest = nearestKnownKey(key);
        const remedy = nearest === undefined ? 'remove it' : `did you mean "${nearest}"?`;
        throw new ScenarioValueError(`${quote(key)} is not a zoo.cfg key; ${remedy}`);
      }
      // Scenario files are shared, and may be run as root.
      if (!hasTrait(key, 'tunable'))
        throw new ScenarioValueError(
          'a scenario may set only timeouts, limits, picket.cluster.tls, picket.repair, ' +
            `picket.voters and picket.fault keys; remove ${quote(key)}`,
        );
      const text = readSentence(value);
      if (!/^[\w.-]+$/.test(text))
        throw new ScenarioValueError(`${key} is ${quote(text)}; write one number or word`);
      config[key] = text;
    });
  }
  if (settings === undefined) return config;
  const { problems, warningDetails } = checkSettings(config);
  for (const { key, message } of problems)
    yaml.addError(entries.get(key) ?? settings, `${key}: ${message}`);
  for (const { key, message } of warningDetails) {
    const line = entries.get(key)?.line;
    if (line !== undefined) yaml.warnings.push({ line, text: `${key}: ${message}` });
  }
  return config;
}

function parseSids(text: string, boards: readonly BoardSpec[]): number[] {
  return parseTarget(text, boards).flatMap((part) => {
    if (typeof part === 'number') return part;
    if (part === 'all boards') return boards.map((_, index) => index + 1);
    throw new ScenarioValueError(
      `${quote(text)} is not allowed here; list boards by number, like "boards 1 and 2"`,
    );
  });
}
