/**
 * Fails a start whose ports cannot be opened, before recovery writes a new journal segment. A
 * service manager repeats such a start for as long as the cause lasts.
 */
import net from 'node:net';
import { withMembers } from '../../common/config/members-in-force.ts';
import type { PeerConfig } from '../../common/config/peer-config.ts';
import { SILENT_LOG } from '../../core/log-sink.ts';
import { isName } from '../net/listen-address.ts';
import { Listener, type ListenerOptions } from '../net/listener.ts';
import { ExitCode } from '../runtime/exit-codes.ts';
import { startPort } from '../runtime/halt.ts';

type Port = Omit<ListenerOptions, 'log'> & { readonly exitCode: ExitCode };

/** Throws HaltError. */
export async function refuseTakenPorts(config: PeerConfig): Promise<void> {
  try {
    await openBriefly(config);
  } catch (error) {
    // A reconfiguration may have given this server other ports than those in its file.
    const { readMembersInForce } = await import('../../storage/offline/picket-data.ts');
    const stored = readMembersInForce(config);
    if (stored === null) throw error;
    await openBriefly(withMembers(config, stored));
  }
}

async function openBriefly(config: PeerConfig): Promise<void> {
  for (const { exitCode, ...at } of listPorts(config)) {
    // A start must not wait for a name server twice.
    if (at.port === 0 || isName(at.host)) continue;
    const server = net.createServer((socket) => socket.destroy());
    // The real start reports an address that is missing for now.
    const listener = new Listener(server, { ...at, log: SILENT_LOG });
    await startPort(exitCode, listener.start());
    await listener.close();
  }
}

/** The ports that a server cannot do without, in the order in which it opens them. */
function listPorts(config: PeerConfig): Port[] {
  const { sid, metrics, clientPort, clientPortAddress = '' } = config;
  const own = config.servers.find((it) => it.sid === sid);
  const ports: Port[] = [];
  // With HTTPS, the metrics may have no plain port.
  if (metrics?.port !== undefined && metrics.https === undefined) {
    const { host, port } = metrics;
    const setting = 'metricsProvider.httpPort or httpHost';
    ports.push({ exitCode: ExitCode.adminPort, purpose: 'metrics', host, port, setting });
  }
  if (own !== undefined && config.mode === 'replicated') {
    const peer = { host: config.quorumListenOnAllIps ? '' : own.host, setting: `server.${sid}` };
    const { electionPort, quorumPort } = ExitCode;
    // electionPortBindRetry makes the server wait for the election port, before it opens the next.
    if (config.electionPortBindRetry === undefined)
      ports.push(
        { ...peer, exitCode: electionPort, purpose: 'election', port: own.electionPort },
        { ...peer, exitCode: quorumPort, purpose: 'quorum', port: own.quorumPort },
      );
  }
  const setting = clientPortAddress === '' ? 'clientPort' : 'clientPort or clientPortAddress';
  const client = { purpose: 'client', host: clientPortAddress, port: clientPort, setting };
  return [...ports, { ...client, exitCode: ExitCode.clientPort }];
}
