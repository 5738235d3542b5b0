/** A Playwright user of the web UI on a phone or desktop, plus test sites and a proxy. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import type { TestContext } from 'node:test';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { ANAS_PASSWORD } from '../../helpers/admin/web-ui.ts';

export const DESKTOP = { viewport: { width: 1200, height: 900 } };
export const PHONE = {
  viewport: { width: 360, height: 640 },
  isMobile: true,
  hasTouch: true,
  colorScheme: 'dark',
} as const;

export class BrowserUser {
  readonly page: Page;
  readonly base: string;

  /** Fails the test on teardown if a script threw or requested a URL outside `base`. */
  static async open(
    t: TestContext,
    browser: Browser,
    base: string,
    device: BrowserContextOptions = DESKTOP,
  ): Promise<BrowserUser> {
    const page = await browser.newPage(device);
    const errors: string[] = [];
    page.on('pageerror', (error) => errors.push(String(error)));
    page.on('console', (it) => /Content.Security/.test(it.text()) && errors.push(it.text()));
    page.on('request', (it) => it.url().startsWith(base) || errors.push(it.url()));
    t.after(async () => {
      await page.close();
      assert.deepEqual(errors, []);
    });
    await page.goto(base);
    return new BrowserUser(page, base);
  }

  private constructor(page: Page, base: string) {
    this.page = page;
    this.base = base;
  }

  async goTo(route: string): Promise<void> {
    await this.page.goto(`${this.base}#/${route}`);
  }

  /** Returns the last matching button, which is the one in the topmost dialog. */
  button(name: string | RegExp): Locator {
    return this.page.getByRole('button', { name, exact: true }).last();
  }

  link(name: string): Locator {
    return this.page.getByRole('link', { name }).first();
  }

  async click(...names: (string | RegExp)[]): Promise<void> {
    for (const name of names) await this.button(name).click();
  }

  async fill(label: string | RegExp, text: string): Promise<void> {
    await this.page.locator('dialog, .login').getByLabel(label).last().fill(text);
  }

  /** Waits for a text, and asserts that the page does not overflow horizontally. */
  async expectText(text: string | RegExp, selector = 'body'): Promise<void> {
    await this.page.locator(selector).getByText(text).first().waitFor();
    const width = await this.page.evaluate('document.documentElement.scrollWidth');
    assert.equal(width, this.page.viewportSize()?.width);
  }

  async expectNoText(text: string): Promise<void> {
    await this.page.getByText(text).first().waitFor({ state: 'detached' });
  }

  /** Logs in as ana. The login form must already be open. */
  async logIn(password = ANAS_PASSWORD): Promise<void> {
    await this.fill('User', 'ana');
    await this.fill('Password', password);
    await this.click('Log in');
    if (password === ANAS_PASSWORD) await this.expectText('Log out');
  }

  async tabTo(target: Locator): Promise<void> {
    await target.waitFor();
    for (let presses = 0; presses < 30; presses += 1) {
      if ((await target.and(this.page.locator(':focus')).count()) === 1) return;
      await this.page.keyboard.press('Tab');
    }
    assert.fail(`Tab does not reach ${target}`);
  }
}

/** Serves a site on loopback for the duration of the test. Returns its port. */
export async function serveSite(t: TestContext, handler: http.RequestListener): Promise<number> {
  const server = http.createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

/** Proxies requests under `prefix` to `port`, with the headers of Home Assistant's ingress. */
export function proxyTo(port: number, prefix: string): http.RequestListener {
  return (request, response) => {
    const { method, url = '' } = request;
    const added = { 'x-ingress-path': prefix, 'x-forwarded-host': request.headers.host };
    const headers = { ...request.headers, ...added, host: `127.0.0.1:${port}` };
    const options = { host: '127.0.0.1', port, method, headers, path: url.slice(prefix.length) };
    const upstreamRequest = http.request({ ...options, agent: false }, (upstreamResponse) => {
      // pipeline() throws if the browser has already cancelled the request.
      if (response.destroyed) {
        upstreamResponse.destroy();
        return;
      }
      pipeline(
        upstreamResponse,
        response.writeHead(upstreamResponse.statusCode ?? 502, upstreamResponse.headers),
        () => undefined,
      );
    });
    request.pipe(upstreamRequest).on('error', () => response.destroy());
  };
}
