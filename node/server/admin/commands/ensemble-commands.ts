/** AdminServer commands for the leader, the voters and the observers. */
import type { PeerConfig, ServerSpec } from '../../../common/config/peer-config.ts';
import type { LearnerHandler } from '../../../core/zab/leader/learner-handler.ts';
import { counterOf, epochOf, formatZxid } from '../../../core/zxid.ts';
import { formatAddress } from '../../net/sockets.ts';
import { type AdminCommandContext, type Command, resetCommand } from './command.ts';
import { type JsonObject, LazyObject } from './json-text.ts';

export const ENSEMBLE_COMMANDS: readonly Command[] = [
  { names: ['leader', 'lead'], run: leader },
  { names: ['voting_view'], run: votingView },
  { names: ['zabstate'], worksWithoutQuorum: true, run: zabState },
  { names: ['observers', 'obsr'], run: observers },
  resetCommand(['observer_connection_stat_reset', 'orst'], resetObservers),
];

/** As in ZooKeeper, a server in read-only mode answers like a standalone one. */
function isInEnsemble({ runtime }: AdminCommandContext): boolean {
  return runtime.config.mode === 'replicated' && runtime.peer.isServing;
}

function leader(context: AdminCommandContext): JsonObject {
  const { mode, memory } = context.view;
  if (!isInEnsemble(context) || memory.leader === null)
    return { error: 'server is not initialized' };
  const { sid, host } = memory.leader;
  return { is_leader: mode === 'leader', leader_id: sid, leader_ip: host };
}

function votingView(context: AdminCommandContext): JsonObject {
  const { config } = context.runtime;
  const servers = isInEnsemble(context) ? config.servers : [];
  const voters = servers.filter(({ role }) => role === 'participant');
  return { current_config: new LazyObject(voters.map((it) => [it.sid, formatVoter(it, config)])) };
}

function formatVoter(server: ServerSpec, config: PeerConfig): JsonObject {
  return {
    server_addresses: [formatAddress(server.host, server.quorumPort)],
    election_addresses: [formatAddress(server.host, server.electionPort)],
    client_address: clientAddress(server, config) ?? '',
    learner_type: server.role,
  };
}

function zabState(context: AdminCommandContext): JsonObject {
  const { config, peer } = context.runtime;
  const localServer = config.servers.find(({ sid }) => sid === config.sid);
  if (!isInEnsemble(context) || localServer === undefined) return { voting: false, zabstate: '' };
  const { last } = peer.history;
  return {
    myid: config.sid,
    is_leader: context.view.mode === 'leader',
    quorum_address: multipleAddresses(localServer.host, localServer.quorumPort),
    election_address: multipleAddresses(localServer.host, localServer.electionPort),
    client_address: clientAddress(localServer, config),
    voting: !config.isObserver,
    last_zxid: formatZxid(last),
    zab_epoch: epochOf(last),
    zab_counter: counterOf(last),
    zabstate: 'broadcast',
  };
}

/** ZooKeeper serializes every getter of its MultipleAddresses class. Picket has one address. */
function multipleAddresses(host: string, port: number): JsonObject {
  const address = formatAddress(host, port);
  return {
    empty: false,
    all_addresses: [address],
    all_reachable_addresses: [address],
    one: address,
    reachable_address: address,
    wildcard_addresses: [formatAddress('0.0.0.0', port)],
    all_ports: [port],
    all_host_strings: [host],
    all_reachable_addresses_or_all: [address],
    reachable_or_one: address,
  };
}

/** The client address of another server is known only from its `server.N` line. */
function clientAddress(server: ServerSpec, config: PeerConfig): string | null {
  const isLocal = server.sid === config.sid;
  const host = isLocal ? config.clientPortAddress : server.clientHost;
  const port = isLocal ? config.clientPort : (server.clientPort ?? 0);
  return port === 0 ? null : formatAddress(host ?? '0.0.0.0', port);
}

function observers(context: AdminCommandContext): JsonObject {
  const all = syncedObservers(context).flatMap(({ sid, link }) => {
    const stats = context.runtime.linkStats(link);
    if (stats === undefined) return [];
    return {
      remote_socket_address: stats.remote,
      sid,
      established: Math.round(Date.now() - stats.ageMs),
      // Only queued bytes are tracked, so report one packet if any are queued.
      queued_packets: Math.min(1, stats.queuedBytes),
      queued_packets_size: stats.queuedBytes,
      packets_received: stats.counts.received,
      packets_sent: stats.counts.sent,
      requests: stats.counts.requests,
      last_zxid: stats.counts.lastZxid,
    };
  });
  return { synced_observers: all.length, observers: all };
}

function resetObservers(context: AdminCommandContext): void {
  for (const { link } of syncedObservers(context)) context.runtime.linkStats(link)?.counts.reset();
}

function syncedObservers({ runtime }: AdminCommandContext): LearnerHandler[] {
  const learners = [...(runtime.peer.leading?.learners ?? [])];
  return learners.filter(({ isObserver, phase }) => isObserver && phase === 'synced');
}
