/**
 * Sends the same random `reconfig` requests to three Picket and three ZooKeeper servers. It
 * compares each error or reply, and then the config znode and its watch on every server.
 */
import assert from 'node:assert/strict';
import type { DataAndStat, ZooKeeperClient } from '../../node/client/session/zookeeper-client.ts';
import { Prng } from '../../node/core/prng.ts';
import { parseConfigVersion } from '../../node/core/zab/voter-list.ts';
import { connectClient } from '../helpers/clients/client-tree.ts';
import { claimPorts } from '../helpers/net/ports.ts';
import type { Ensemble } from '../helpers/servers/ensemble.ts';
import {
  connectSuperUser,
  linesOf,
  onBothKinds,
  withoutPorts,
} from '../helpers/servers/reconfigurable.ts';
import { ABSENT, type ReconfigStep, RUNNING, randomStep } from './reconfig-requests.ts';

const REPORTED_MAX = 10;

/** Throws if the servers differ. Returns how often each outcome occurred. */
export async function compareReconfigs(seed: number, count: number): Promise<Map<string, number>> {
  const prng = new Prng(seed);
  const ports = await claimPorts(3 * ABSENT.length);
  const steps = Array.from({ length: count }, () => randomStep(prng, ports));
  const [expected, actual] = await onBothKinds((ensemble) => transcribe(ensemble, steps));
  const outcomes = new Map<string, number>();
  const differences: string[] = [];
  for (const [index, result] of expected.entries()) {
    const [outcome = ''] = result;
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    // Picket does not look for a quorum in a list that it would refuse anyway.
    if (steps[index]?.exceedsLimits && outcome === 'NewConfigNoQuorum') result[0] = 'NoAuth';
    const line = result.findIndex((text, i) => text !== actual[index]?.[i]);
    if (line === -1) continue;
    const request = `request ${index} of seed ${seed}: ${JSON.stringify(steps[index])}`;
    differences.push(`${request}\nZooKeeper: ${result[line]}\nPicket: ${actual[index]?.[line]}`);
  }
  assert.ok(differences.length === 0, differences.slice(0, REPORTED_MAX).join('\n\n'));
  return outcomes;
}

/** For each step: the outcome, any reply, and what each server shows afterwards. */
async function transcribe(ensemble: Ensemble, steps: readonly ReconfigStep[]) {
  const admins = await Promise.all(RUNNING.map((sid) => connectSuperUser(ensemble, sid)));
  const readers = await Promise.all(RUNNING.map((sid) => connectClient(ensemble, [sid])));
  const watches = readers.map((client) => new ConfigWatch(client));
  const describe = (config: DataAndStat): string => describeConfig(ensemble, config);
  const withLines = (text: string): string =>
    text.replace(/<(\d)>/g, (_, sid) => linesOf([ensemble.server(Number(sid))]));
  const versions = { any: -1, unknown: 7, previous: 7, current: -1 };
  const results: string[][] = [];
  try {
    for (const watch of watches) versions.current = versionOf(await watch.read());
    for (const [index, { change, version, isPermitted }] of steps.entries()) {
      const client = (isPermitted ? admins : readers)[index % RUNNING.length];
      assert.ok(client !== undefined);
      const fields = Object.entries(change).map(([name, text]) => [name, withLines(text ?? '')]);
      const request = { ...Object.fromEntries(fields), configVersion: versions[version] };
      const result = await client.reconfig(request).then(
        (config) => {
          Object.assign(versions, { previous: versions.current, current: versionOf(config) });
          assert.ok(versions.current > versions.previous, 'the version grows');
          return ['ok', describe(config)];
        },
        (error: Error) => [error.name],
      );
      for (const watch of watches) {
        const config = await watch.read();
        const isCurrent = versionOf(config) === versions.current;
        result.push(`${describe(config)} current: ${isCurrent}, events: ${watch.events.splice(0)}`);
      }
      results.push(result);
    }
    return results;
  } finally {
    await Promise.all([...admins, ...readers].map((client) => client.close()));
  }
}

class ConfigWatch {
  readonly events: string[] = [];
  private readonly client: ZooKeeperClient;
  private readonly watcher = ({ type, path }: { type: unknown; path: unknown }): void => {
    this.events.push(`${type} ${path}`);
  };

  constructor(client: ZooKeeperClient) {
    this.client = client;
  }

  /** Any event arrives before the result. */
  async read(): Promise<DataAndStat> {
    await this.client.sync('/');
    return await this.client.getConfig(this.watcher);
  }
}

function textOf({ data }: DataAndStat): string {
  return Buffer.from(data ?? []).toString();
}

function versionOf(config: DataAndStat): number {
  return parseConfigVersion(textOf(config));
}

/** The text and the Stat, without what differs between two runs. */
function describeConfig(ensemble: Ensemble, config: DataAndStat): string {
  const { mzxid, mtime, ctime, dataLength, ...rest } = config.stat;
  const stat = {
    ...rest,
    mzxid: mzxid - versionOf(config),
    dataLength: dataLength - textOf(config).length,
  };
  return `${withoutPorts(ensemble, textOf(config))} ${JSON.stringify(stat)}`;
}
