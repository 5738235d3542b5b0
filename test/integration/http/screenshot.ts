/**
 * `npm run suite -- screenshot [MINUTES]`: writes the README's picture of the web UI, after a run
 * in which the leader fails and returns. The servers and the load are real, the sensors are
 * simulated. Needs root and Chromium.
 */
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { openBrowser } from '../../helpers/admin/browser.ts';
import { BusyEnsemble } from '../../helpers/admin/busy-ensemble.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';

/** By default long enough for the comparison with ten minutes ago. */
const runMs = 60_000 * Number(process.argv[2] ?? 12);
if (!(runMs > 0)) throw new Error('usage: npm run suite -- screenshot [MINUTES]');

const browser = await openBrowser();
const busy = await BusyEnsemble.start();
try {
  const { ensemble } = busy;
  await delay(0.4 * runMs);
  const leader = await awaitLeader(ensemble);
  await ensemble.kill(leader);
  await delay(0.15 * runMs);
  await ensemble.restart(leader);
  await busy.addClients(leader);
  await delay(0.45 * runMs);
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  await page.goto(busy.urlOf(leader === 1 ? 2 : 1));
  await page.locator('[aria-label="Temperature"] canvas').waitFor();
  await page.getByRole('region', { name: 'Timeline' }).waitFor();
  await page.getByRole('heading', { name: 'Healthy' }).waitFor();
  await page.screenshot({ path: path.join(REPO_DIR, 'docs/web-ui.png'), fullPage: true });
} finally {
  await browser.close();
  await busy.stop();
}
