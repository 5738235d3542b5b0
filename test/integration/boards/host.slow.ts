/** The host agent and its server as real processes: starting, stopping and killing. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { after, before, describe, it } from 'node:test';
import { hasCode } from '../../../node/client/session/client-error.ts';
import { createRequest } from '../../../node/client/session/create-request.ts';
import { ZooKeeperClient } from '../../../node/client/session/zookeeper-client.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { fourLetter, serverReport } from '../../helpers/admin/four-letter.ts';
import { startHost, startHosts } from '../../helpers/boards/board-host.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { NotifySocket, notifySkipReason } from '../../helpers/system/notify-socket.ts';
import { type Program, until } from '../../helpers/system/processes.ts';

const WAIT_MS = 30_000;

function isRunning(pid: number): boolean {
  try {
    return !/^\d+ \(.*\) [ZX]/.test(fs.readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

describe('a host agent that starts its server', () => {
  const home = new ServerHome();
  const serverPids = new Set<number>();
  let port = 0;
  let host: Program;

  /** Resolves to the pid of the server that this host agent started last. */
  async function awaitServerPid(program: Program): Promise<number> {
    const [, pid] = await program.waitFor(/"pid":(\d+),"msg":"started the server"/);
    serverPids.add(Number(pid));
    await program.waitFor(/picket is up/);
    return Number(pid);
  }

  before(async () => {
    [port = 0] = await claimPorts(1);
    home.configure(port, ['picket.trial=true']);
    host = startHost(home.configFile);
  });

  after(async () => {
    // Stopping the host agent also stops its server.
    await host.stop('SIGTERM');
    for (const pid of serverPids) if (isRunning(pid)) process.kill(pid, 'SIGKILL');
    home.remove();
  });

  it('restarts the server after it is killed', async () => {
    const first = await awaitServerPid(host);
    process.kill(first, 'SIGKILL');
    assert.notEqual(await awaitServerPid(host), first);
  });

  it("reports the board's hardware, which a child process reads", async () => {
    await until('the hardware description', WAIT_MS, async () => {
      const response = await fourLetter(port, 'brds');
      return / GB \([\d.]+ free\)/.test(response);
    });
  });

  it('locks out a second host agent', async () => {
    const second = startHost(home.configFile);
    assert.equal((await second.exited).code, 22);
    assert.match(second.output, /another host agent manages the server in/);
  });

  it('leaves the server running when it dies; its successor adopts and stops it', async () => {
    const [pid = 0] = [...serverPids].slice(-1);
    // Poll for the exit: the agent's output stays open, because the server also writes to it.
    const killedPid = host.pid;
    process.kill(killedPid, 'SIGKILL');
    await until('the process to exit', WAIT_MS, () => !isRunning(killedPid));
    host = startHost(home.configFile);
    await host.waitFor(new RegExp(`"pid":${pid},"msg":"the local server is running already"`));
    await host.waitFor(/the host agent is up/);
    assert.equal((await serverReport(port))?.mode, 'standalone');
    assert.deepEqual(await host.stop('SIGTERM'), { code: 0, signal: null });
    assert.ok(!isRunning(pid));
    assert.doesNotMatch(host.output, /(?:started|killed) the server/);
  });

  it('neither stops nor restarts a server that was started externally', async () => {
    const server = await home.serve();
    host = startHost(home.configFile);
    await host.waitFor(/is running already/);
    await host.stop('SIGTERM');
    assert.ok(isRunning(server.pid));
    host = startHost(home.configFile);
    await host.waitFor(/the host agent is up/);
    await server.stop('SIGTERM');
    await host.waitFor(/the server has exited; the host agent will not restart it/);
  });
});

describe('a host agent under a service manager', () => {
  const skip = notifySkipReason() ?? false;

  it('sends watchdog notifications until it stops, as its server does', { skip }, async () => {
    const home = new ServerHome();
    const [port = 0] = await claimPorts(1);
    home.configure(port, ['picket.trial=true']);
    const [serverSocket, hostSocket] = [await NotifySocket.listen(), await NotifySocket.listen()];
    const server = home.start(home.configFile, serverSocket.environment(300));
    await serverSocket.listener.waitFor(/STATUS=Loading data from /);
    await serverSocket.listener.waitFor(/READY=1/);
    const host = startHost(home.configFile, ['--watch'], hostSocket.environment(300));
    for (const { listener } of [hostSocket, serverSocket]) {
      await listener.waitFor(/WATCHDOG=1/);
      await listener.waitFor(/WATCHDOG=1/);
    }
    for (const program of [host, server]) assert.equal((await program.stop('SIGTERM')).code, 0);
    for (const socket of [hostSocket, serverSocket]) {
      await socket.listener.waitFor(/STOPPING=1/);
      await socket.close();
    }
    home.remove();
  });
});

describe('the host agents of an ensemble', () => {
  let hosts: ReadonlyMap<number, Program>;
  let ensemble: PicketEnsemble;
  let keyFile: string;

  before(async () => {
    const home = new ServerHome();
    keyFile = path.join(home.dir, 'key');
    fs.writeFileSync(keyFile, 'a secret that only this test knows\n', { mode: 0o600 });
    ensemble = await PicketEnsemble.start(3, {
      config: [...STABLE_LEADER, `picket.cluster.keyFile=${keyFile}`, 'picket.trial=true'],
    });
    hosts = await startHosts(ensemble);
  });

  after(async () => {
    for (const host of hosts.values()) await host.stop();
    await ensemble.stop();
    fs.rmSync(path.dirname(keyFile), { recursive: true, force: true });
  });

  function hostOf(sid: number): Program {
    const host = hosts.get(sid);
    assert.ok(host !== undefined);
    return host;
  }

  it('do not kill a busy server, even after being paused themselves', async () => {
    const client = new ZooKeeperClient({ connectString: ensemble.connectString });
    await client.connect();
    await client.create('/busy', '');
    const agents = [...hosts.values()];
    for (const host of agents) process.kill(host.pid, 'SIGSTOP');
    for (let round = 0; round < 4; round += 1) {
      const creates = Array.from({ length: 10_000 }, (_, i) => {
        return createRequest(OpCode.create, `/busy/${round}-${i}`, '', {});
      });
      const pendingWrite = client.multi(creates);
      for (const host of agents) process.kill(host.pid, 'SIGCONT');
      // The leader may change meanwhile, because a leader that is busy for long looks unreachable.
      await pendingWrite.catch((error) => assert.ok(hasCode(error, ErrorCode.connectionLoss)));
    }
    await client.close();
    await ensemble.awaitServing();
    for (const host of agents) assert.doesNotMatch(host.output, /killed/);
  });

  it('kill a stopped leader and send its dying gasp', async () => {
    const leader = await awaitLeader(ensemble);
    await ensemble.kill(leader, 'SIGSTOP');
    await hostOf(leader).waitFor(/killed the server: its process is stopped/);
    await until('the process to exit', WAIT_MS, () => ensemble.exitCode(leader) !== undefined);
    for (const { sid } of ensemble.servers) {
      if (sid === leader) continue;
      await until(`server ${sid} to receive the dying gasp`, WAIT_MS, () => {
        return ensemble.log(sid).includes(`${leader} is stopping: its process is stopped`);
      });
    }
    assert.notEqual(await awaitLeader(ensemble), leader);
  });
});
