/**
 * `npm run suite -- screenshot`: writes the README's picture of the web UI. The servers are real,
 * their sensors are simulated. Needs root and Chromium.
 */
import path from 'node:path';
import { awaitAdminPort } from '../helpers/admin/admin-port.ts';
import { openBrowser } from '../helpers/admin/browser.ts';
import { WEB_UI_CONFIG } from '../helpers/admin/web-ui.ts';
import { MountedBoard, mountedBoardsSkipReason } from '../helpers/boards/mounted-board.ts';
import { PicketEnsemble, REPO_DIR } from '../helpers/servers/picket.ts';

const CELSIUS = [48, 52, 61];

const missing = mountedBoardsSkipReason();
if (missing !== undefined) throw new Error(missing);
const browser = await openBrowser();
const boards = CELSIUS.map((celsius) => {
  const board = new MountedBoard();
  board.setTemperature(celsius);
  return board;
});
const ensemble = await PicketEnsemble.start(boards.length, {
  config: [
    ...WEB_UI_CONFIG,
    ...['a', 'b', 'c'].map((it, i) => `picket.domain.${i + 1}=power=${it}`),
  ],
  commandPrefix: (sid) => boards[sid - 1]?.commandPrefix ?? [],
});
try {
  const page = await browser.newPage({ viewport: { width: 1100, height: 410 } });
  await page.goto(`http://board.test:${await awaitAdminPort(ensemble, 1)}/`);
  for (const celsius of CELSIUS) await page.getByText(`${celsius} °C`).first().waitFor();
  await page.screenshot({ path: path.join(REPO_DIR, 'docs/web-ui.png') });
} finally {
  await browser.close();
  await ensemble.stop();
  for (const board of boards) board.remove();
}
