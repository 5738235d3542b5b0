/** The `tls` workload of bench-waits: 500 clients with certificates reconnect at once. */
import { dialTls } from '../../node/common/tls/dial.ts';
import { serverReport } from '../helpers/admin/four-letter.ts';
import { type Credentials, WireClient } from '../helpers/clients/wire-client.ts';
import { claimPorts } from '../helpers/net/ports.ts';
import type { Ensemble } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble, type PicketOptions } from '../helpers/servers/picket.ts';
import { createCertificates, type TestCertificates } from '../helpers/tls/certificates.ts';
import { credentialsOf } from '../helpers/tls/handshakes.ts';

const CLIENTS = 500;
const SESSION_MS = 40_000;

let certificates: TestCertificates | undefined;
/** By the same server's plain port. */
const securePorts = new Map<number, number>();

/** Three servers, so that the leader has a place to lose. */
export async function startTlsEnsemble(options: PicketOptions): Promise<Ensemble> {
  certificates ??= await createCertificates();
  const ports = await claimPorts(3);
  const config = [
    ...certificates.storeLines(),
    'secureClientPortAddress=127.0.0.1',
    'maxClientCnxns=0',
  ];
  const configOf = (sid: number): string[] => [`secureClientPort=${ports[sid - 1]}`];
  const ensemble = await PicketEnsemble.start(3, { ...options, config, configOf });
  for (const { sid, clientPort } of ensemble.servers)
    securePorts.set(clientPort, ports[sid - 1] ?? 0);
  return ensemble;
}

/** `plainPort` is the leader's. The workload rejects if a session or the leadership is lost. */
export async function prepareTlsReconnects(plainPort: number): Promise<() => Promise<void>> {
  const credentials = await credentialsOf({
    'keyStore.location': certificates?.client.file,
    'trustStore.location': certificates?.boardCa.file,
  });
  // The sessions start on the plain port, so that the server's first handshakes are measured too.
  const sessions = await Promise.all(Array.from({ length: CLIENTS }, () => openSession(plainPort)));
  const leadership = async (): Promise<string> => {
    const report = await serverReport(plainPort);
    return `${report?.mode} in epoch ${Math.floor((report?.zxid ?? 0) / 2 ** 32)}`;
  };
  const before = await leadership();
  const target = { host: '127.0.0.1', port: securePorts.get(plainPort) ?? 0 };
  const reconnect = async (session: Credentials): Promise<void> => {
    const client = new WireClient(dialTls(credentials, target), SESSION_MS);
    const response = await client.handshake({ ...session, timeoutMs: SESSION_MS });
    if (!response?.timeoutMs) throw new Error('a client lost its session');
  };
  return async () => {
    await Promise.all(sessions.map(reconnect));
    const after = await leadership();
    if (after !== before) throw new Error(`the ${before} is now ${after}`);
  };
}

async function openSession(port: number): Promise<Credentials> {
  const client = await WireClient.open(port);
  const response = await client.handshake({ timeoutMs: SESSION_MS });
  client.drop();
  if (!response?.password) throw new Error('the server refused a session');
  return { session: response.session, password: response.password };
}
