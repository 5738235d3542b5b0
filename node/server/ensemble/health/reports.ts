/** What the findings about an ensemble are derived from. */

import type { Site } from '../../../common/config/remedies.ts';
import type { BoardView } from '../../../core/boards/board-report.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import type { BrdsResponse } from '../../admin/words/boards.ts';
import type { BridgeStatus } from '../bridge-status.ts';
import type { Outsider, Profile } from '../outsiders.ts';

export interface Reports {
  /** The queried server, or the local one. A stopped one is described by its files. */
  readonly own: Profile | undefined;
  /** Its board, which also stands for servers that have not responded to `brds`. */
  readonly site: Site;
  /** The responses to `brds`, without those of outsiders. */
  readonly views: readonly BrdsResponse[];
  /** The best known state of each member. */
  readonly boards: readonly Omit<BoardView, 'sinceMs'>[];
  /** The members that are known not to run, including those that an outsider has replaced. */
  readonly missingSids: readonly number[];
  readonly outsiders: readonly Outsider[];
  readonly bridges: readonly BridgeStatus[];
  /** Such as `Picket 1.2.3`. */
  readonly software: Values;
  readonly leaderSid: number | null;
  readonly nowMs: number;
}

/** One value for each server that reported it. */
export type Values = ReadonlyMap<number, string>;

/** The leader's response, or else any that names a leader. */
export function leaderViewOf(views: readonly BrdsResponse[]): BrdsResponse | undefined {
  return (
    views.find(({ leaderSid, askedSid }) => leaderSid === askedSid) ??
    views.find(({ leaderSid }) => leaderSid !== null)
  );
}

export function siteOf({ views, site }: Reports, sid: number): Site {
  return views.find(({ askedSid }) => askedSid === sid)?.site ?? site;
}

/** Reads a value from each server that has it, including a stopped local one. */
export function collect<T>(
  { own, views }: Pick<Reports, 'own' | 'views'>,
  read: (server: Profile) => T | undefined,
): Map<number, T> {
  const values = new Map<number, T>();
  for (const server of own === undefined ? views : [own, ...views]) {
    const value = read(server);
    if (value !== undefined) values.set(server.askedSid, value);
  }
  return values;
}

export function differs(values: ReadonlyMap<number, unknown>): boolean {
  return new Set(values.values()).size > 1;
}

/** The most common value comes first. */
export function groupByValue(values: Values): Array<readonly [value: string, sids: number[]]> {
  const sids = [...values.keys()].sort((a, b) => a - b);
  return [...new Set(values.values())]
    .map((value) => [value, sids.filter((sid) => values.get(sid) === value)] as const)
    .sort(([, a], [, b]) => b.length - a.length);
}

/** For example `off on server 3, but require on servers 1 and 2`: the exception comes first. */
export function describe(values: Values): string {
  const parts = groupByValue(values).map(([value, sids]) => `${value} on ${formatServers(sids)}`);
  const [majority, ...exceptions] = parts;
  return `${exceptions.join(', ')}, but ${majority}`;
}
