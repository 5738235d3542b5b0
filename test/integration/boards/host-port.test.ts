/**
 * The messages that a real server sends to its host agent over the socket in its data directory.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import {
  decodeServerMessage,
  encodeHostMessage,
  type ServerMessage,
  type ServerStateMessage,
} from '../../../node/server/net/local/host-messages.ts';
import { LocalLink, localAddress } from '../../../node/server/net/local/local-link.ts';
import { SERVER_SOCKET } from '../../../node/storage/log/layout.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WAIT_MS = 60_000;
const SIDS = [1, 2, 3];

/** Records the messages that a host agent receives, in order. */
class AgentStub {
  readonly messages: ServerMessage[] = [];
  readonly socket: net.Socket;
  readonly link: LocalLink;

  constructor(dataDir: string) {
    this.socket = net.connect(localAddress(dataDir, SERVER_SOCKET));
    this.link = new LocalLink(this.socket, (fields) => {
      const message = decodeServerMessage(fields);
      if (message !== null) this.messages.push(message);
    });
  }

  get status(): ServerStateMessage | undefined {
    return this.messages.findLast((message) => message.type === 'peer');
  }

  awaitStatus(predicate: (message: ServerStateMessage) => boolean): Promise<ServerStateMessage> {
    return until('the expected status', WAIT_MS, () => {
      const { status } = this;
      return status !== undefined && predicate(status) && status;
    });
  }
}

describe('the socket for the host agent', () => {
  const root = tempDir();
  // Longer than the limit for a Unix socket address.
  const dataDirs = SIDS.map((sid) => path.join(root, sid === 1 ? 'long'.repeat(40) : `${sid}`));
  const [first = '', second = ''] = dataDirs;
  let ensemble: PicketEnsemble;

  before(async () => {
    for (const directory of dataDirs) fs.mkdirSync(directory);
    ensemble = await PicketEnsemble.start(3, { dataDirs, config: STABLE_LEADER });
  });
  after(() => ensemble.stop());

  it('is accessible only to the owner of the data, even with a long path', () => {
    for (const directory of dataDirs) {
      const { mode } = fs.statSync(path.join(directory, SERVER_SOCKET));
      assert.equal(mode & 0o777, 0o600);
    }
  });

  it("reports the server's id, and a run id for each server that changes on restart", async () => {
    const agent = new AgentStub(first);
    const { sid, runs } = await agent.awaitStatus(
      (message) => message.runs.size === 3 && message.leaderSid !== null,
    );
    assert.equal(sid, 1);
    await ensemble.kill(2);
    await ensemble.restart(2);
    await agent.awaitStatus((message) => message.runs.get(2) !== runs.get(2));
    assert.equal(agent.status?.runs.get(1), runs.get(1));
    agent.link.close();
  });

  it('repeats its state after a connection to the election port', async () => {
    const agent = new AgentStub(second);
    const ping = async (count: number): Promise<void> => {
      agent.link.send(encodeHostMessage({ type: 'ping', count }));
      await until('the pong', WAIT_MS, () =>
        agent.messages.some((message) => message.type === 'pong' && message.count === count),
      );
    };
    await ping(1);
    const earlier = agent.status;
    const peer = net.connect(ensemble.server(2).electionPort, '127.0.0.1').resume().end();
    await until('the connection to be closed', WAIT_MS, () => peer.destroyed);
    await ping(2);
    agent.link.close();
    assert.notEqual(agent.status, earlier);
  });

  it('answers pings, and closes only the connection that sends garbage', async () => {
    const agent = new AgentStub(second);
    await agent.awaitStatus(() => true);
    const invalidClient = net.connect(localAddress(second, SERVER_SOCKET));
    invalidClient.resume().write('GET / HTTP/1.0\r\n\r\n');
    await until('the invalid connection to be closed', WAIT_MS, () => invalidClient.destroyed);
    agent.link.send(encodeHostMessage({ type: 'ping', count: 7 }));
    await until('the pong', WAIT_MS, () =>
      agent.messages.some((message) => message.type === 'pong' && message.count === 7),
    );
    agent.link.close();
  });
});
