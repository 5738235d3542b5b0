/** Tests the HTML report in Chromium, with real runs and with a record that has known times. */
import assert from 'node:assert/strict';
import { after } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { renderHtmlReport } from '../../../node/tools/lab/report/html-report.ts';
import { openBrowser } from '../../helpers/admin/browser.ts';
import { fullRunTest, interopTest } from '../../helpers/interop/harness.ts';
import { runCourse } from '../../helpers/lab/lab-course.ts';
import { sampleRecord } from '../../helpers/lab/lab-record.ts';

const PHONE = { width: 360, height: 740 };
const PROJECTOR = { width: 1920, height: 1080 };

let browser: Browser | undefined;
after(() => browser?.close());

/** Opens a report without its content security policy, which would hide escaping bugs. */
async function open(html: string, viewport = PROJECTOR): Promise<Page> {
  browser ??= await openBrowser();
  const page = await browser.newPage({ viewport, bypassCSP: true });
  const requested: string[] = [];
  page.on('request', (request) => requested.push(request.url()));
  await page.setContent(html);
  assert.deepEqual(requested, []);
  assert.equal(await page.evaluate('document.documentElement.scrollWidth'), viewport.width);
  return page;
}

async function readRegion(page: Page, name: string): Promise<string> {
  return (await page.getByRole('region', { name }).allInnerTexts()).join().replace(/\s+/g, ' ');
}

fullRunTest('reports of real runs show data loss on a phone screen', ['chromium'], async () => {
  const [two, three, digests, registry] = await Promise.all([
    runCourse('quorum-of-two', 'as expected'),
    runCourse('quorum-of-three', 'as expected'),
    runCourse('digests', 'as expected'),
    runCourse('registry', 'as expected'),
  ]);
  const splitBrainReport = await open(two.html, PHONE);
  assert.match(await readRegion(splitBrainReport, 'What failed?'), /network splits/);
  assert.match(await readRegion(splitBrainReport, 'Who was the leader?'), /two leaders for/);
  assert.match(
    await readRegion(splitBrainReport, 'Was anything lost?'),
    /\? Yes .*\/osgi.*boards 1, 2, 3, 4, 5/,
  );
  const majorityReport = await open(three.html, PHONE);
  assert.match(
    await readRegion(majorityReport, 'Was anything lost?'),
    /\? No Board 1 did not acknowledge \/osgi/,
  );
  assert.match(
    await readRegion(await open(digests.html, PHONE), 'What failed?'),
    /stops by itself/,
  );
  const verdicts = (await open(registry.html, PHONE)).locator('.verdict');
  assert.deepEqual(await verdicts.allInnerTexts(), ['held', 'held', 'held']);
});

interopTest('the timeline positions events correctly, also when zoomed', ['chromium'], async () => {
  const page = await open(renderHtmlReport(sampleRecord()));
  assert.match(
    await readRegion(page, 'What failed?'),
    /4\.0 s to 7\.0 s: Board 3 is unplugged, by hand/,
  );
  assert.match(
    await readRegion(page, 'Who was the leader?'),
    /4\.0 s: board 3.* 5\.0 s to 10\.0 s: board 2/,
  );
  assert.match(await readRegion(page, 'Gaps'), /1\.2 s 4\.0 s to 5\.2 s Board 3 is unplugged/);
  assert.match(await readRegion(page, 'Repeat this run'), /picket lab run sample --seed 7/);
  assert.deepEqual(await page.locator('.verdict').allInnerTexts(), ['broken', 'held', 'not tried']);
  const widths: number[] = [];
  for (const zoom of ['1×', '4×']) {
    await page.getByLabel(zoom).check();
    const axis = await page.locator('.timeline .axis').boundingBox();
    const bar = await page.locator('.bar.off').boundingBox();
    assert.ok(axis !== null && bar !== null);
    const seconds = [bar.x - axis.x, bar.width].map((px) => ((px / axis.width) * 10).toFixed(1));
    assert.deepEqual(seconds, ['4.0', '4.0']);
    widths.push(bar.width);
  }
  assert.ok(Math.max(...widths) >= 4 * Math.min(...widths));
  const background = 'getComputedStyle(document.body).backgroundColor';
  const light = await page.evaluate(background);
  await page.emulateMedia({ colorScheme: 'dark' });
  assert.notEqual(await page.evaluate(background), light);
});

interopTest('a fault names its board, as fully as its bar allows', ['chromium'], async () => {
  const boards = sampleRecord().boards.map((it) => ({ ...it, name: `pi${it.id + 1}.local` }));
  const labelAt = async (viewport: typeof PHONE, sids: number[], durationMs = 10_000) => {
    const record = { ...sampleRecord(), boards, durationMs };
    const events = record.events.map((it) => (it.type === 'fault' ? { ...it, boards: sids } : it));
    const page = await open(renderHtmlReport({ ...record, events }), viewport);
    const bar = page.locator('.lane', { hasText: 'Faults' }).locator('.bar');
    const frame = (await bar.boundingBox()) ?? assert.fail();
    const parts = bar.locator('span');
    const boxes = await Promise.all((await parts.all()).map((it) => it.boundingBox()));
    const isInBar = (index: number) => Number(boxes[index]?.y) < frame.y + frame.height / 2;
    return (await parts.allInnerTexts()).filter((_, index) => isInBar(index)).join('');
  };
  assert.equal(await labelAt(PROJECTOR, [3]), 'board 3 (pi4.local): no power');
  assert.equal(await labelAt(PHONE, [3]), 'board 3');
  assert.equal(await labelAt(PHONE, [3], 30_000), '3');
  assert.equal(await labelAt(PHONE, [2, 3]), '2, 3');
});

interopTest('the timeline omits a note that has no space', ['chromium'], async () => {
  const record = sampleRecord();
  const notes = [2000, 9800].map((atMs) => ({ atMs, type: 'note', text: `At ${atMs}` }) as const);
  const page = await open(renderHtmlReport({ ...record, events: [...record.events, ...notes] }));
  assert.deepEqual(await page.locator('.bar.note').allTextContents(), ['At 2000']);
  assert.match(await readRegion(page, 'What happened'), /At 9800/);
});

interopTest('the diagram of the lesson comes first', ['chromium'], async () => {
  const record = sampleRecord();
  const firstSection = async (exhibits: typeof record.exhibits): Promise<string | null> => {
    const page = await open(renderHtmlReport({ ...record, exhibits }));
    return await page.getByRole('region').first().getAttribute('aria-label');
  };
  assert.equal(await firstSection(record.exhibits), record.exhibits[0]?.title);
  assert.equal(await firstSection([]), 'Timeline');
});

interopTest('the report escapes text from scenarios and boards', ['chromium'], async () => {
  const markup = '" data-x="</title><u>&amp;';
  const page = await open(renderHtmlReport(sampleRecord(markup)));
  assert.equal(await page.locator('u, [data-x], script').count(), 0);
  assert.equal(await page.locator('h1').textContent(), `Pull the plug${markup}`);
});
