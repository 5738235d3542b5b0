/** Runs the printed remedies for permission errors in the data directories. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { awaitExit, ServerHome } from '../helpers/servers/server-home.ts';
import { startServerAsUser } from '../helpers/system/other-user.ts';
import { claimPorts, killAll } from '../helpers/system/processes.ts';

const USER = 65_534;
const NO_ADMIN = 'admin.enableServer=false';

describe('a service user', { skip: process.getuid?.() !== 0 && 'needs root' }, () => {
  let home: ServerHome;
  let port: number;

  beforeEach(async () => {
    home = new ServerHome();
    [port = 0] = await claimPorts(1);
    fs.chownSync(home.dir, USER, USER);
    home.configure(port, [NO_ADMIN]);
  });

  afterEach(() => {
    killAll();
    home.remove();
  });

  async function serveAsUser(): Promise<void> {
    const server = startServerAsUser(USER, home.configFile);
    await server.waitFor(/picket is up/);
    await server.stop('SIGTERM');
  }

  async function readRefusal(): Promise<string> {
    const { code, output } = await awaitExit(startServerAsUser(USER, home.configFile));
    assert.equal(code, 3, output);
    return JSON.parse(output.trimEnd().split('\n').at(-1) ?? '').msg;
  }

  async function followRemedy(): Promise<void> {
    const message = await readRefusal();
    const [, command] = /sudo (chown -R .*)/.exec(message) ?? [];
    assert.ok(command !== undefined, message);
    execSync(command);
    await serveAsUser();
  }

  it('starts after one chown when root has run the server and was killed', async () => {
    await serveAsUser();
    await (await home.serve()).stop('SIGKILL');
    await followRemedy();
  });

  it('starts after one chown when root created directories with spaces and quotes', async () => {
    const dataLogDir = path.join(home.dir, "the pi's log");
    home.configure(port, [NO_ADMIN, `dataLogDir=${dataLogDir}`], path.join(home.dir, 'my data'));
    await (await home.serve()).stop('SIGKILL');
    await followRemedy();
  });

  it("is not advised to chown a shared directory or another service's", async () => {
    await (await home.serve()).stop('SIGTERM');
    const other = path.join(home.dataDir, 'dpkg');
    fs.mkdirSync(other);
    assert.doesNotMatch(await readRefusal(), /chown/);
    fs.rmdirSync(other);
    fs.chownSync(home.dataDir, USER - 1, USER - 1);
    assert.doesNotMatch(await readRefusal(), /chown/);
  });
});
