/** A failing monitoring request never crashes the server. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { fourLetter, serverReport } from '../../helpers/admin/four-letter.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { startServerAsUser } from '../../helpers/system/other-user.ts';
import { killAll, Program, until } from '../../helpers/system/processes.ts';

const UID_WITHOUT_ENTRY = 54_321;
const CONFIG = ['4lw.commands.whitelist=*', 'admin.enableServer=false'];
let home: ServerHome;
let port: number;

beforeEach(async () => {
  home = new ServerHome();
  [port = 0] = await claimPorts(1);
  home.configure(port, CONFIG);
});

afterEach(() => {
  killAll();
  home.remove();
});

const send = (word: string): Promise<string> => fourLetter(port, word, 20_000);
const awaitServing = (): Promise<unknown> =>
  until('the server to start serving', 20_000, () => serverReport(port));

test('envi works for a user with no passwd entry and no HOME', {
  skip: process.getuid?.() !== 0 && 'needs root',
}, async () => {
  fs.chownSync(home.dir, UID_WITHOUT_ENTRY, UID_WITHOUT_ENTRY);
  startServerAsUser(UID_WITHOUT_ENTRY, home.configFile);
  await awaitServing();
  assert.match(await send('envi'), /^user\.name=54321\nuser\.home=<NA>$/m);
});

test('a failing four-letter word returns an error and is logged', async () => {
  const server = await home.serve();
  await awaitServing();
  fs.renameSync(path.join(home.dataDir, 'snapshots'), path.join(home.dataDir, 'moved'));
  assert.equal(await send('dirs'), "dirs failed; see the server's log.\n");
  await server.waitFor(/ENOENT.*the four-letter word dirs failed/);
  assert.equal(await send('ruok'), 'imok');
});

test('four-letter words work after an upgrade removes the installed files', async () => {
  const copy = path.join(home.dir, 'picket');
  for (const name of ['package.json', 'dist/node/cli', 'dist/node/shared']) {
    const filter = (file: string): boolean => !/\.(map|ts|node)$/.test(file);
    fs.cpSync(path.join(REPO_DIR, name), path.join(copy, name), { recursive: true, filter });
  }
  const main = path.join(copy, 'dist/node/cli/main.js');
  await new Program(process.execPath, [main, 'server', home.configFile]).waitFor(/picket is up/);
  await awaitServing();
  fs.rmSync(copy, { recursive: true });
  assert.match(await send('srvr'), /Mode: standalone/);
});
