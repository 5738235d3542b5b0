/** Parses the scenario keys that describe the boards: count, failure domains and software. */

import { findKnownKey, nearestKnownKey } from '../../config/keys/known-keys.ts';
import type { BoardPlan, Layout } from '../boards/boards.ts';
import { BOARDS_MAX, refusedSettings } from '../boards/local/zoo-cfg.ts';
import { DOMAIN, parseTarget } from './targets.ts';
import { quote, ScenarioValueError, suggestion } from './value-error.ts';
import { countOf, sentenceOf, textOf, type Value, type YamlValues } from './yaml-values.ts';

export const LAYOUT_KEYS = [
  'boards',
  'observers',
  'racks',
  'supplies',
  'software',
  'server lists',
  'settings',
];

const BOARDS_DEFAULT = 3;
const PROGRAMS = ['this', 'other', 'apache'] as const;

/**
 * Scenario files are shared and may be run as root. They may therefore set timeouts and limits, but
 * no key that specifies a file, a program, an address or a port.
 */
const SETTABLE =
  /^(tickTime|(init|sync)Limit|m(in|ax)SessionTimeout|forceSync|picket\.fault\.[\w.]+|picket\.[\w.]+(Ms|Max|Bytes))$/;

export function readLayout(yaml: YamlValues, keys: ReadonlyMap<string, Value>): Layout {
  const given = yaml.read(keys.get('boards'), (value) =>
    countOf(sentenceOf(value), '"boards"', BOARDS_MAX),
  );
  // After an invalid count, allow the maximum, to avoid follow-up errors about board numbers.
  const length = given ?? (keys.has('boards') ? BOARDS_MAX : BOARDS_DEFAULT);
  const boards = Array.from({ length }, (): BoardPlan => ({}));
  const listed = (value: Value | undefined): number[] =>
    yaml.list(value, (item) => numbersOf(sentenceOf(item), boards)).flat();
  const change = (
    sids: readonly number[],
    to: (board: BoardPlan, sid: number) => BoardPlan,
  ): void => {
    for (const sid of sids)
      boards[sid - 1] = { ...boards[sid - 1], ...to(boards[sid - 1] ?? {}, sid) };
  };
  const eachEntry = (
    key: string,
    example: string,
    read: (name: string, value: Value) => void,
  ): void => {
    for (const [name, value] of yaml.entries(keys.get(key), example))
      yaml.read(value, () => read(name, value));
  };

  yaml.read(keys.get('observers'), (value) => {
    const names = yaml.list(value, sentenceOf).join(', ');
    if (/^\d+$/.test(names))
      throw new ScenarioValueError(
        `list which boards are observers, not how many: "board ${length}"`,
      );
    if (names === '') return;
    change(numbersOf(names, boards), () => ({ isObserver: true }));
    if (boards.filter(({ isObserver }) => !isObserver).length < 2)
      throw new ScenarioValueError('observers need an ensemble; keep at least two voting boards');
  });
  for (const [key, domain] of [
    ['racks', DOMAIN.rack],
    ['supplies', DOMAIN.supply],
  ] as const) {
    eachEntry(key, 'a: boards 1 and 2', (name, value) => {
      if (!/^[\w-]{1,32}$/.test(name))
        throw new ScenarioValueError(
          `${quote(name)} is not a valid name; use one word of up to 32 letters (a to z) and ` +
            'digits',
        );
      change(listed(value), ({ domains = {} }, sid) => {
        if (domain in domains)
          throw new ScenarioValueError(
            `board ${sid} is listed twice under "${key}"; remove one entry`,
          );
        return { domains: { ...domains, [domain]: name } };
      });
    });
  }
  eachEntry('software', 'board 1: apache', (target, value) => {
    const name = sentenceOf(value);
    const program = PROGRAMS.find((known) => known === name);
    if (program === undefined)
      throw new ScenarioValueError(
        `the lab cannot run ${quote(name)}; ${suggestion(name, PROGRAMS)}`,
      );
    change(numbersOf(target, boards), () => ({ program }));
  });
  eachEntry('server lists', 'boards 1 and 2: boards 1, 2 and 3', (target, value) => {
    const servers = [...new Set(listed(value))];
    change(numbersOf(target, boards), (_, sid) => {
      if (servers.includes(sid)) return { servers };
      throw new ScenarioValueError(`board ${sid} is missing from its own list; add it`);
    });
  });
  return { boards, config: readSettings(yaml, keys.get('settings')) };
}

function readSettings(yaml: YamlValues, settings: Value | undefined): Record<string, string> {
  const config: Record<string, string> = {};
  const entries = yaml.entries(settings, 'tickTime: 2000', textOf);
  for (const [key, value] of entries) {
    yaml.read(value, () => {
      if (findKnownKey(key) === undefined) {
        const nearest = nearestKnownKey(key);
        const remedy = nearest === undefined ? 'remove it' : `did you mean "${nearest}"?`;
        throw new ScenarioValueError(`${quote(key)} is not a zoo.cfg key; ${remedy}`);
      }
      if (!SETTABLE.test(key))
        throw new ScenarioValueError(
          `a scenario may set only timeouts, limits and picket.fault keys; remove ${quote(key)}`,
        );
      const text = sentenceOf(value);
      if (!/^[\w.-]+$/.test(text))
        throw new ScenarioValueError(`${key} is ${quote(text)}; write one number or word`);
      config[key] = text;
    });
  }
  if (settings === undefined) return config;
  for (const [key, why] of refusedSettings(config))
    yaml.refuse(entries.get(key) ?? settings, `${key}: ${why}`);
  return config;
}

function numbersOf(text: string, boards: readonly BoardPlan[]): number[] {
  return parseTarget(text, boards).flatMap((part) => {
    if (typeof part === 'number') return part;
    if (part === 'all boards') return boards.map((_, index) => index + 1);
    throw new ScenarioValueError(
      `${quote(text)} is not allowed here; list boards by number, like "boards 1 and 2"`,
    );
  });
}
