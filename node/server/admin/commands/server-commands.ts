/** AdminServer commands for this server's configuration, statistics and data. */
import fs from 'node:fs';
import path from 'node:path';
import { DIGEST_VERSION } from '../../../core/tree/digest/digest.ts';
import { snapshotName, snapshotZxid } from '../../../storage/log/snapshots/snapshot-format.ts';
import type { LastMinMax } from '../view/view-types.ts';
import { formatDouble, mntrNumbers, mntrStrings } from '../words/mntr.ts';
import { formatBriefConnection, listByPort } from './client-commands.ts';
import { type AdminCommandContext, type Command, resetCommand } from './command.ts';
import { type JsonObject, RawNumber } from './json-text.ts';

export const SERVER_COMMANDS: readonly Command[] = [
  { names: ['ruok'], run: () => ({}) },
  { names: ['is_read_only', 'isro'], run: isReadOnly },
  { names: ['configuration', 'conf', 'config'], run: configuration },
  { names: ['initial_configuration', 'icfg'], run: initialConfiguration },
  { names: ['environment', 'env', 'envi'], worksWithoutQuorum: true, run: environment },
  { names: ['system_properties', 'sysp'], worksWithoutQuorum: true, run: systemProperties },
  { names: ['get_trace_mask', 'gtmk'], worksWithoutQuorum: true, run: getTraceMask },
  { names: ['set_trace_mask', 'stmk'], worksWithoutQuorum: true, run: setTraceMask },
  { names: ['monitor', 'mntr'], run: monitor },
  { names: ['server_stats', 'srvr'], run: serverStats },
  { names: ['stats', 'stat'], run: stats },
  resetCommand(['stat_reset', 'srst'], ({ control }) => control.resetStatistics()),
  { names: ['dirs'], run: dirs },
  { names: ['hash'], run: hash },
  { names: ['last_snapshot', 'lsnp'], run: lastSnapshot },
];

function isReadOnly({ view }: AdminCommandContext): JsonObject {
  return { read_only: view.mode === 'read-only' };
}

function configuration({ view: { conf } }: AdminCommandContext): JsonObject {
  return {
    client_port: conf.clientPort,
    data_dir: conf.dataDir,
    data_log_dir: conf.dataLogDir,
    tick_time: conf.tickTimeMs,
    max_client_cnxns: conf.maxClientCnxns,
    min_session_timeout: conf.minSessionTimeoutMs,
    max_session_timeout: conf.maxSessionTimeoutMs,
    server_id: conf.serverId,
    client_port_listen_backlog: conf.clientPortListenBacklog,
  };
}

/** Returns selected keys only: the file can contain secrets in any key or comment. */
function initialConfiguration({ runtime: { config } }: AdminCommandContext): JsonObject {
  if (config.mode !== 'standalone') return { initial_configuration: null };
  const lines = [
    `tickTime=${config.tickTimeMs}`,
    `dataDir=${config.dataDir}`,
    `dataLogDir=${config.dataLogDir}`,
    `clientPort=${config.clientPort}`,
    ...(config.secureClientPort === 0 ? [] : [`secureClientPort=${config.secureClientPort}`]),
    `maxClientCnxns=${config.maxClientCnxns}`,
    `minSessionTimeout=${config.minSessionTimeoutMs}`,
    `maxSessionTimeout=${config.maxSessionTimeoutMs}`,
  ];
  return { initial_configuration: `${lines.join('\n')}\n` };
}

function environment({ view }: AdminCommandContext): JsonObject {
  return { 'zookeeper.version': view.version, ...Object.fromEntries(view.environment) };
}

/** Omits environment variables and arguments, which can contain passwords. */
function systemProperties({ view }: AdminCommandContext): JsonObject {
  const properties = view.environment.filter(([name]) => !/^(host|os\.memory)\./.test(name));
  return Object.fromEntries(properties.sort());
}

function getTraceMask({ control }: AdminCommandContext): JsonObject {
  return { tracemask: control.traceMask };
}

function setTraceMask({ control, query }: AdminCommandContext): JsonObject {
  const error = 'setTraceMask requires long traceMask argument';
  const text = query.get('traceMask');
  if (text === null) return { error };
  const mask = /^[+-]?\d{1,19}$/.test(text) ? BigInt(text) : null;
  if (mask === null || mask !== BigInt.asIntN(64, mask)) return { error: `${error}, got ${text}` };
  control.traceMask = mask;
  return { tracemask: mask };
}

function monitor({ view }: AdminCommandContext): JsonObject {
  const numbers = mntrNumbers(view).map(([name, text]) => [name, new RawNumber(text)]);
  // An observer's master is always the leader: observers never sync from a follower.
  const master =
    view.mode === 'observer' ? [['observer_master_id', view.memory.leader?.sid ?? -1]] : [];
  return Object.fromEntries([...mntrStrings(view), ...numbers, ...master]);
}

function serverStats(context: AdminCommandContext): JsonObject {
  const { view } = context;
  const { conf, latencyMs, leader } = view;
  return {
    version: view.version,
    ...isReadOnly(context),
    server_stats: {
      packets_sent: view.packetsSent,
      packets_received: view.packetsReceived,
      fsync_threshold_exceed_count: context.runtime.slowFlushes.count,
      client_response_stats: bufferSizes(view.clientResponseBytes),
      data_dir_size: conf.dataDirBytes,
      log_dir_size: conf.dataLogBytes,
      provider_null: false,
      server_state: view.mode,
      last_processed_zxid: view.zxid,
      outstanding_requests: view.outstandingRequests,
      avg_latency: new RawNumber(formatDouble(latencyMs.avg)),
      max_latency: latencyMs.max,
      min_latency: latencyMs.min,
      num_alive_client_connections: context.runtime.clientPort.connectionCount,
      auth_failed_count: view.authFailedCount,
      non_mtlsremote_conn_count: view.tls.plainRemote,
      non_mtlslocal_conn_count: view.tls.plainLocal,
      uptime: view.uptimeMs,
    },
    client_response: bufferSizes(view.clientResponseBytes),
    ...(leader === undefined ? {} : { proposal_stats: bufferSizes(leader.proposalBytes) }),
    node_count: view.nodeCount,
  };
}

function bufferSizes({ last, min, max }: LastMinMax): JsonObject {
  return { last_buffer_size: last, min_buffer_size: min, max_buffer_size: max };
}

function stats(context: AdminCommandContext): JsonObject {
  return { ...serverStats(context), ...listByPort(context.view, formatBriefConnection) };
}

function dirs({ view: { conf } }: AdminCommandContext): JsonObject {
  return { datadir_size: conf.dataDirBytes, logdir_size: conf.dataLogBytes };
}

function hash({ control }: AdminCommandContext): JsonObject {
  const digests = control.digests().map(({ zxid, digest }) => ({
    zxid,
    digest: BigInt.asIntN(64, BigInt(`0x${digest}`)),
    digest_version: DIGEST_VERSION,
  }));
  return { digests };
}

/** Before the first snapshot both values are -1, as in ZooKeeper. */
function lastSnapshot({ view }: AdminCommandContext): JsonObject {
  const { dataDir } = view.conf;
  const zxid = Math.max(-1, ...fs.readdirSync(dataDir).map((name) => snapshotZxid(name) ?? -1));
  if (zxid === -1) return { zxid: 'ffffffffffffffff', timestamp: -1 };
  const { mtimeMs } = fs.statSync(path.join(dataDir, snapshotName(zxid)));
  return { zxid: zxid.toString(16), timestamp: Math.floor(mtimeMs / 1000) };
}
