/**
 * Routing and access control for the admin port. The AdminServer commands and the web UI share the
 * port, but separate keys expose them to the network: `admin.serverAddress` and `picket.page`.
 */
import { type AdminConfig, isOnNetwork } from '../../common/config/keys/http-keys.ts';
import {
  type Site as BoardSite,
  playbookCommand,
  settingRemedy,
} from '../../common/config/remedies.ts';
import { errorCode } from '../../core/system-error.ts';
import type { Exchange } from '../http/exchange.ts';
import { HttpError } from '../http/http-error.ts';
import type { Site } from '../http/http-service.ts';
import { isLoopback } from '../net/names.ts';
import { SNAPSHOT_COMMAND_NAMES } from './commands/command-site.ts';

export class AdminSite implements Site {
  private readonly config: AdminConfig & BoardSite;
  private readonly commands: Site;
  private readonly loadWebUi: () => Promise<Site>;
  private readonly onInsecureRequest: () => void;
  private loading: Promise<Site> | null = null;
  private webUi: Site | null = null;

  /** `loadWebUi` runs on the first web UI request, so health checks never load the web UI. */
  constructor(
    config: AdminConfig & BoardSite,
    commands: Site,
    loadWebUi: () => Promise<Site>,
    onInsecureRequest: () => void,
  ) {
    this.config = config;
    this.commands = commands;
    this.loadWebUi = loadWebUi;
    this.onInsecureRequest = onInsecureRequest;
  }

  isApiPath(path: string): boolean {
    return `${path}/`.startsWith(`${this.config.commandUrl}/`);
  }

  async handle(exchange: Exchange): Promise<void> {
    if (this.config.https?.allowsPlain && exchange.source.tls === null) this.onInsecureRequest();
    this.checkCertificate(exchange);
    if (this.isApiPath(exchange.path)) {
      this.checkCommandAccess(exchange);
      return await this.commands.handle(exchange);
    }
    this.checkWebUiAccess(exchange);
    if (exchange.path.startsWith('/api/')) return await (await this.loadedWebUi()).handle(exchange);
    const { sendFile } = await import('./web-ui/static-files.ts').catch(explainUpgrade);
    sendFile(exchange);
    // Preload the API while the browser fetches files. The first API request reports any failure.
    this.loadedWebUi().catch(() => undefined);
  }

  close(): void {
    this.webUi?.close?.();
  }

  private async loadedWebUi(): Promise<Site> {
    this.loading ??= this.loadWebUi().catch(explainUpgrade);
    this.webUi ??= await this.loading;
    return this.webUi;
  }

  /**
   * Enforces admin.needClientAuth where the TLS handshake cannot: for plain HTTP callers, and for
   * commands, which accept fewer certificates than the handshake does.
   */
  private checkCertificate({ source: { tls, isLoopback }, path }: Exchange): void {
    const { https, commandUrl } = this.config;
    if (https?.tls.clientAuth !== 'need') return;
    if (tls === null) {
      if (isLoopback) return;
      throw new HttpError(403, 'This port requires HTTPS and a client certificate.');
    }
    // Commands other than backups ignore ACLs, so they require a certificate from the port's own
    // trust store, as in ZooKeeper. One that only the client trust store accepts is not enough.
    const isBackup = SNAPSHOT_COMMAND_NAMES.includes(path.slice(commandUrl.length + 1));
    if (tls.isInPortTrustStore || !this.isApiPath(path) || isBackup) return;
    throw new HttpError(
      403,
      'This command requires a certificate that ssl.quorum.trustStore trusts.',
    );
  }

  /** Exposing the web UI to the network must not also expose the commands. */
  private checkCommandAccess({ source }: Exchange): void {
    const { address, page } = this.config;
    const areExposed = address !== undefined && address !== 'localhost' && !isLoopback(address);
    if (source.isLoopback || areExposed || !isOnNetwork(page)) return;
    const remedy = settingRemedy(this.config, 'admin.serverAddress=0.0.0.0');
    throw new HttpError(
      403,
      `The commands are available only on localhost; to open them, ${remedy}`,
    );
  }

  private checkWebUiAccess({ source, method }: Exchange): void {
    const { page, commandUrl } = this.config;
    if (page === 'off') {
      throw new HttpError(404, `The web UI is off (picket.page); commands are at ${commandUrl}.`);
    }
    if (page === 'local' && !source.isLoopback) {
      const remedy = `for remote and proxied access, ${pageRemedy(this.config, 'read')}`;
      throw new HttpError(404, `The web UI is available only on localhost; ${remedy}`);
    }
    if (page === 'read' && method !== 'GET') {
      throw new HttpError(403, `The web UI is read-only; ${pageRemedy(this.config, 'write')}`);
    }
  }
}

function pageRemedy(site: BoardSite, mode: AdminConfig['page']): string {
  return site.installation === 'ansible'
    ? `set picket_page=${mode} in the inventory, and run: ${playbookCommand('site')}`
    : settingRemedy(site, `picket.page=${mode}`).toString();
}

function explainUpgrade(error: unknown): never {
  if (errorCode(error) !== 'ERR_MODULE_NOT_FOUND') throw error;
  throw new HttpError(503, 'Picket was upgraded; run sudo picket restart on this board.');
}
