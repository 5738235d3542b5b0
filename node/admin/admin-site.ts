/**
 * Who sees what on the admin port. Commands and page share it, but each is opened to the network
 * by a key of its own: `admin.serverAddress` and `picket.page`.
 */
import { type AdminConfig, isOnNetwork } from '../config/keys/http-keys.ts';
import { errorCode } from '../core/system-error.ts';
import type { Exchange } from '../http/exchange.ts';
import { HttpError } from '../http/http-error.ts';
import type { Site } from '../http/http-service.ts';
import { isLoopback } from '../net/names.ts';

export class AdminSite implements Site {
  private readonly config: AdminConfig;
  private readonly commands: Site;
  private readonly openPage: () => Promise<Site>;
  private opening: Promise<Site> | null = null;
  private page: Site | null = null;

  /** `openPage` is called at the first request for the page: health checks do not load it. */
  constructor(config: AdminConfig, commands: Site, openPage: () => Promise<Site>) {
    this.config = config;
    this.commands = commands;
    this.openPage = openPage;
  }

  isForPrograms(path: string): boolean {
    return `${path}/`.startsWith(`${this.config.commandUrl}/`);
  }

  async answer(exchange: Exchange): Promise<void> {
    if (this.isForPrograms(exchange.path)) {
      this.expectCommandsOpen(exchange);
      return await this.commands.answer(exchange);
    }
    this.expectPageOpen(exchange);
    this.opening ??= this.openPage().catch(explainUpgrade);
    this.page ??= await this.opening;
    return await this.page.answer(exchange);
  }

  close(): void {
    this.page?.close?.();
  }

  /** Only an open page brings callers to the port for whom the commands are not meant. */
  private expectCommandsOpen({ source }: Exchange): void {
    const { address, page } = this.config;
    const areOpen = address !== undefined && address !== 'localhost' && !isLoopback(address);
    if (source.isLoopback || areOpen || !isOnNetwork(page)) return;
    const remedy = 'admin.serverAddress=0.0.0.0 in zoo.cfg opens them to the network';
    throw new HttpError(403, `The commands answer only on the board itself; ${remedy}.`);
  }

  private expectPageOpen({ source, method }: Exchange): void {
    const { page, commandUrl } = this.config;
    if (page === 'off') {
      throw new HttpError(404, `The page is off (picket.page); the commands are at ${commandUrl}.`);
    }
    if (page === 'local' && !source.isLoopback) {
      const remedy = 'picket.page=read or write in zoo.cfg opens it to the network and to proxies';
      throw new HttpError(404, `The page is shown only on the board itself; ${remedy}.`);
    }
    if (page === 'read' && method !== 'GET') {
      throw new HttpError(403, 'The page only reads; picket.page=write in zoo.cfg allows changes.');
    }
  }
}

function explainUpgrade(error: unknown): never {
  if (errorCode(error) !== 'ERR_MODULE_NOT_FOUND') throw error;
  throw new HttpError(503, 'Picket was upgraded while this peer ran; restart it to see the page.');
}
