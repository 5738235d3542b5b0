/** What a real peer says to the host of its board, through the socket in its data directory. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import {
  decodeFromPeer,
  encodeWord,
  type FromPeer,
  PEER_SOCKET,
  type PeerWord,
} from '../../node/net/local/host-messages.ts';
import { LocalLink, localAddress } from '../../node/net/local/local-link.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';
import { until } from '../helpers/system/processes.ts';

const WAIT_MS = 20_000;
const SIDS = [1, 2, 3];

/** What a host hears, the newest last. */
class Ear {
  readonly words: FromPeer[] = [];
  readonly socket: net.Socket;
  readonly link: LocalLink;

  constructor(dataDir: string) {
    this.socket = net.connect(localAddress(dataDir, PEER_SOCKET));
    this.link = new LocalLink(this.socket, (fields) => {
      const word = decodeFromPeer(fields);
      if (word !== null) this.words.push(word);
    });
  }

  get peer(): PeerWord | undefined {
    return this.words.findLast((word) => word.type === 'peer');
  }

  heard(is: (word: PeerWord) => boolean): Promise<PeerWord> {
    return until('the peer to say so', WAIT_MS, () => {
      const { peer } = this;
      return peer !== undefined && is(peer) && peer;
    });
  }
}

describe('the socket for a host', () => {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-host-port-'));
  // Longer than the address of a socket may be.
  const dataDirs = SIDS.map((sid) => path.join(root, sid === 1 ? 'long'.repeat(40) : `${sid}`));
  const [first = '', second = ''] = dataDirs;
  let ensemble: PicketEnsemble;

  before(async () => {
    for (const directory of dataDirs) fs.mkdirSync(directory);
    ensemble = await PicketEnsemble.start(3, { dataDirs });
  });
  after(async () => {
    await ensemble.stop();
    fs.rmSync(root, { recursive: true });
  });

  it('belongs to the owner of the data, whatever the length of its path', () => {
    for (const directory of dataDirs) {
      const { mode } = fs.statSync(path.join(directory, PEER_SOCKET));
      assert.equal(mode & 0o777, 0o600);
    }
  });

  it('tells who the peer is, and the name of the last run of each peer', async () => {
    const ear = new Ear(first);
    const { sid, runs } = await ear.heard(
      (word) => word.runs.size === 3 && word.leaderSid !== null,
    );
    assert.equal(sid, 1);
    await ensemble.kill(2);
    await ensemble.restart(2);
    await ear.heard((word) => word.runs.get(2) !== runs.get(2));
    assert.equal(ear.peer?.runs.get(1), runs.get(1));
    ear.link.close();
  });

  it('answers, and takes up room for no more than itself when it hears garbage', async () => {
    const ear = new Ear(second);
    await ear.heard(() => true);
    const stranger = net.connect(localAddress(second, PEER_SOCKET));
    stranger.resume().write('GET / HTTP/1.0\r\n\r\n');
    await until('the stranger to be closed', WAIT_MS, () => stranger.destroyed);
    ear.link.send(encodeWord({ type: 'ping', count: 7 }));
    await until('an answer', WAIT_MS, () =>
      ear.words.some((word) => word.type === 'pong' && word.count === 7),
    );
    ear.link.close();
  });
});
