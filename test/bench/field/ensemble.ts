/** Three virtual boards of the lab, with ZooKeeper's usual timeouts and Picket's defaults. */
import fs from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Boards } from '../../../node/tools/lab/boards/boards.ts';
import type { Command } from '../../../node/tools/lab/boards/commands.ts';
import type { Program } from '../../../node/tools/lab/boards/faults.ts';
import { openBoards } from '../../../node/tools/lab/boards/open-boards.ts';
import { apacheClassPath } from '../../helpers/apache/apache.ts';
import { buildReleased, LAST_RELEASE } from '../../helpers/apache/released.ts';

export const SIDS = [1, 2, 3];
/** In bytes per second: a class 10 card and Fast Ethernet. */
export const USUAL_SPEEDS = { card: 10e6, link: 100e6 / 8 };

const FLUSH_MS = 7;
/** What the systemd unit allows on a board with 512 MB. */
const MEMORY_BYTES = 382 * 1024 * 1024;

export function openEnsemble(program: Program, hasTimedCards: boolean): Promise<Boards> {
  // `picket init` turns on TLS between servers.
  const tls = program !== 'apache' && { 'picket.cluster.tls': 'require' };
  return openBoards({
    kind: 'virtual',
    layout: {
      boards: SIDS.map(() => ({ program })),
      config: { tickTime: '2000', ...tls },
      hasTimedCards,
      memoryBytes: MEMORY_BYTES,
    },
    other: program === 'other' ? buildReleased(LAST_RELEASE).directory : undefined,
    apacheCommand,
  });
}

export async function limitToUsualSpeeds(boards: Boards): Promise<void> {
  await boards.inject({ kind: 'slowCard', sids: SIDS, delayMs: FLUSH_MS });
  await boards.inject({ kind: 'cardRate', sids: SIDS, bytesPerSecond: USUAL_SPEEDS.card });
  await boards.inject({ kind: 'linkRate', sids: SIDS, bytesPerSecond: USUAL_SPEEDS.link });
}

export function apacheCommand(configFile: string, heapMb = 500): Command {
  return [
    'java',
    ...[`-Xmx${heapMb}m`, '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-XX:-UsePerfData'],
    ...['-Djava.net.preferIPv4Stack=true', '-Dzookeeper.jmx.log4j.disable=true'],
    // Unconfigured, log4j would format every debug message.
    `-Dlog4j.configuration=${pathToFileURL(writeLogConfig(path.dirname(configFile)))}`,
    ...['-cp', apacheClassPath(), 'org.apache.zookeeper.server.quorum.QuorumPeerMain', configFile],
  ];
}

function writeLogConfig(directory: string): string {
  const file = path.join(directory, 'log4j.properties');
  fs.writeFileSync(file, 'log4j.rootLogger=OFF\n');
  return file;
}
