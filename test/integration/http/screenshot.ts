/**
 * `npm run suite -- screenshot [MINUTES]`: redraws the manual's screenshots, of a lab report and of
 * the web UI. Needs root, Chromium and pngquant. Use an idle machine, because the pictures show
 * measured latencies. Both pages use the system's font, which is Inter in the committed pictures.
 */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { openBrowser } from '../../helpers/admin/browser.ts';
import { BusyEnsemble } from '../../helpers/admin/busy-ensemble.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

/** By default long enough for the web UI's comparison with ten minutes ago. */
const runMs = 60_000 * Number(process.argv[2] ?? 12);
if (!(runMs > 0)) throw new Error('usage: npm run suite -- screenshot [MINUTES]');

const browser = await openBrowser();
try {
  await drawLabReport('docs/hardware/lab-report.png');
  await drawWebUi('docs/web-ui.png');
} finally {
  await browser.close();
}

/** The top of the report, down to its summary. */
async function drawLabReport(file: string): Promise<void> {
  const cwd = tempDir();
  await picketOutput(['lab', 'run', 'leader-unplugged', '--seed', '1'], { cwd });
  const width = 1100;
  const page = await browser.newPage({ viewport: { width, height: 1400 } });
  await page.setContent(fs.readFileSync(path.join(cwd, 'lab-leader-unplugged-1.html'), 'utf8'));
  const summary = await page.locator('.answers').boundingBox();
  if (summary === null) throw new Error('the report has no summary');
  const height = summary.y + summary.height + 24;
  save(file, await page.screenshot({ clip: { x: 0, y: 0, width, height } }));
}

/** After the leader has failed and returned. Servers and load are real, sensors are simulated. */
async function drawWebUi(file: string): Promise<void> {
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
    save(file, await page.screenshot({ fullPage: true }));
  } finally {
    await busy.stop();
  }
}

/** The pictures ship in every package, and a palette shrinks them to a third. */
function save(file: string, png: Buffer): void {
  const small = execFileSync('pngquant', ['--nofs', '--strip', '-'], { input: png });
  fs.writeFileSync(path.join(REPO_DIR, file), small);
}
