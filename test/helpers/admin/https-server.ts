/** One server with secure admin, registry and metrics ports, and an HTTPS client for them. */
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { claimPorts } from '../net/ports.ts';
import { PicketEnsemble } from '../servers/picket.ts';
import { until } from '../system/processes.ts';
import type { TestCertificate, TestCertificates } from '../tls/certificates.ts';
import { awaitAdminPort, type HttpCall, type HttpResponse } from './admin-port.ts';
import { OWN_SERVICE } from './registry.ts';
import { WEB_UI_CONFIG } from './web-ui.ts';

type PortName = 'admin' | 'registry' | 'metrics';
type Ports = Readonly<Record<PortName, number>>;

export class HttpsServer {
  /** A path on each port that every admitted caller may read. */
  static readonly PATHS: ReadonlyMap<PortName, string> = new Map([
    ['admin', '/api/me'],
    ['registry', '/ISoS'],
    ['metrics', '/metrics'],
  ]);
  readonly ensemble: PicketEnsemble;
  readonly ports: Ports;
  private readonly ca: string;

  /** `lines` must set the stores and the `admin.*` keys for HTTPS. */
  static async start(
    { boardCa }: TestCertificates,
    lines: readonly string[] | ((ports: Ports) => readonly string[]),
  ): Promise<HttpsServer> {
    const [admin = 0, registry = 0, metrics = 0] = await claimPorts(3);
    const ports = { admin, registry, metrics };
    const config = [
      ...WEB_UI_CONFIG,
      ...[`admin.serverPort=${admin}`, `picket.isos.securePort=${registry}`],
      'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
      ...['metricsProvider.httpHost=127.0.0.1', `metricsProvider.httpsPort=${metrics}`],
      ...(typeof lines === 'function' ? lines(ports) : lines),
    ];
    const ensemble = await PicketEnsemble.start(1, { config });
    await awaitAdminPort(ensemble, 1);
    return new HttpsServer(ensemble, ports, boardCa.cert);
  }

  private constructor(ensemble: PicketEnsemble, ports: Ports, ca: string) {
    this.ensemble = ensemble;
    this.ports = ports;
    this.ca = ca;
  }

  /** Rejects if the handshake fails. */
  request(
    name: PortName,
    certificate: TestCertificate | undefined,
    call: HttpCall = {},
    path = HttpsServer.PATHS.get(name),
  ): Promise<HttpResponse> {
    const at = { host: '127.0.0.1', servername: 'localhost', port: this.ports[name], path };
    return new Promise((resolve, reject) => {
      https
        .request({ ...at, agent: false, ca: this.ca, ...certificate, ...call }, (response) => {
          const { statusCode: status = 0, headers } = response;
          text(response).then((text) => resolve({ status, headers, text }), reject);
        })
        .on('error', reject)
        .end(call.body);
    });
  }

  admin(path: string, certificate?: TestCertificate, call: HttpCall = {}): Promise<HttpResponse> {
    return this.request('admin', certificate, call, path);
  }

  /** Waits for the URL under which the registry registers itself. That also creates /ISoS. */
  ownEndpoint(certificate: TestCertificate): Promise<string> {
    return until('the registry to list itself', 30_000, async () => {
      const { status, text } = await this.request(
        'registry',
        certificate,
        {},
        `${OWN_SERVICE}?any`,
      );
      return status === 200 ? text.trim() : undefined;
    });
  }

  async awaitLog(pattern: RegExp): Promise<void> {
    await until(`${pattern} in the log`, 30_000, () => pattern.test(this.ensemble.log(1, 1000)));
  }

  stop(): Promise<void> {
    return this.ensemble.stop();
  }
}
