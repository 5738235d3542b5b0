/**
 * `npm run suite -- screenshots DIRECTORY [ROUTE...]`: pictures of the web UI for a review of its
 * design, at two widths and in both color schemes. Needs root and Chromium.
 */
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { openBrowser } from '../../helpers/admin/browser.ts';
import { BusyEnsemble } from '../../helpers/admin/busy-ensemble.ts';
import { ANAS_PASSWORD } from '../../helpers/admin/web-ui.ts';

const USAGE = `usage: npm run suite -- screenshots DIRECTORY [ROUTE...] [OPTION...]
  ROUTE        what follows #/ in the URL, such as tree/greenhouse; default: boards
  --seconds N  how long the ensemble runs before each set of pictures; default: 3
  --faults     also with a failed board, and without a quorum
  --login      logged in
`;
const SETTLE_MS = 1500;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: 'string', default: '3' },
    faults: { type: 'boolean' },
    login: { type: 'boolean' },
    help: { type: 'boolean' },
  },
});
const [directory, ...routes] = positionals;
if (directory === undefined || values.help) {
  process.stdout.write(USAGE);
  process.exit(values.help ? 0 : 2);
}

const browser = await openBrowser();
const busy = await BusyEnsemble.start();
try {
  const page = await browser.newPage();
  page.on('pageerror', (error) => process.stderr.write(`${error.stack}\n`));
  await page.goto(busy.urlOf(1));
  if (values.login) {
    await page.getByRole('button', { name: 'Log in', exact: true }).click();
    await page.getByRole('dialog').getByLabel('User').fill('ana');
    await page.getByRole('dialog').getByLabel('Password').fill(ANAS_PASSWORD);
    await page.keyboard.press('Enter');
    await page.getByText('Log out').waitFor();
  }
  const capture = async (state: string): Promise<void> => {
    await delay(1000 * Number(values.seconds));
    for (const route of routes.length === 0 ? ['boards'] : routes) {
      await page.goto(`${busy.urlOf(1)}#/${route}`);
      for (const width of [1440, 360]) {
        for (const colorScheme of ['light', 'dark'] as const) {
          await page.setViewportSize({ width, height: 900 });
          await page.emulateMedia({ colorScheme });
          await delay(colorScheme === 'light' ? SETTLE_MS : SETTLE_MS / 3);
          // `fullPage` briefly shrinks the window to one pixel, which reloads the expandable tree.
          const height = await page.evaluate<number>('document.documentElement.scrollHeight');
          await page.setViewportSize({ width, height });
          const name = `${route.replace(/\W+/g, '-')}-${state}-${width}-${colorScheme}.png`;
          await page.screenshot({ path: path.join(directory, name) });
        }
      }
    }
  };
  await capture('busy');
  if (values.faults) {
    await busy.ensemble.kill(3, 'SIGPWR');
    await capture('failed');
    await busy.ensemble.kill(2);
    await capture('no-quorum');
  }
} finally {
  await browser.close();
  await busy.stop();
}
