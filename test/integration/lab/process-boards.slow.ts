/** Tests process boards and their socket relays. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import dgram from 'node:dgram';
import { once } from 'node:events';
import net from 'node:net';
import { buffer } from 'node:stream/consumers';
import { describe, it, type TestContext } from 'node:test';
import {
  encodeInitialMessage,
  readInitialMessage,
} from '../../../node/common/jute/initial-message.ts';
import {
  type BoardsOptions,
  type Layout,
  LayoutError,
} from '../../../node/tools/lab/boards/boards.ts';
import { computeWiring } from '../../../node/tools/lab/boards/local/wiring.ts';
import { openBoards } from '../../../node/tools/lab/boards/open-boards.ts';
import { LOOPBACK, listen } from '../../../node/tools/lab/boards/processes/loopback.ts';
import { RelayedHardware } from '../../../node/tools/lab/boards/processes/relayed-hardware.ts';
import { localBoardsContract } from '../../contract/local-boards-contract.ts';
import { runIterations } from '../../helpers/system/processes.ts';

const CUT = computeWiring([{ kind: 'oneWay', from: [1], to: [2] }]);

localBoardsContract('processes');

describe('the relays from board 1 to board 2', { timeout: 60_000 }, () => {
  async function buildRelays(t: TestContext): Promise<RelayedHardware> {
    const hardware = new RelayedHardware();
    t.after(() => hardware.close());
    await hardware.build([1, 2], []);
    return hardware;
  }

  async function connectThroughRelay(
    hardware: RelayedHardware,
    port: 'quorumPort' | 'electionPort',
  ) {
    const { server } = await listen(hardware.peerAddress(2, 2)[port]);
    const clientSocket = net.connect(hardware.peerAddress(1, 2)[port], LOOPBACK);
    const serverSocket: net.Socket = (await once(server, 'connection'))[0];
    server.close();
    return { near: clientSocket, far: serverSocket };
  }

  it('buffer megabytes and the FIN during a partition, then deliver everything', async (t) => {
    const hardware = await buildRelays(t);
    const { near: clientSocket, far: serverSocket } = await connectThroughRelay(
      hardware,
      'quorumPort',
    );
    await hardware.connect(CUT);
    const sent = randomBytes(8_000_000);
    clientSocket.end(sent);
    const received = buffer(serverSocket);
    serverSocket.write('the other direction');
    await once(clientSocket, 'data');
    await runIterations();
    assert.equal(serverSocket.bytesRead, 0);
    await hardware.connect(computeWiring([]));
    assert.ok(sent.equals(await received));
  });

  it('keep the order of data and FIN on a slow link with jitter', async (t) => {
    const hardware = await buildRelays(t);
    const { near, far } = await connectThroughRelay(hardware, 'quorumPort');
    await hardware.connect(
      computeWiring([
        { kind: 'linkRate', sids: [2], bytesPerSecond: 5e6 },
        { kind: 'jitter', sids: [1, 2], medianMs: 3 },
      ]),
    );
    const sent = randomBytes(1_000_000);
    near.end(sent);
    assert.ok(sent.equals(await buffer(far)));
  });

  it('rewrite the election callback address to a relay', async (t) => {
    const hardware = await buildRelays(t);
    const { near: clientSocket, far: serverSocket } = await connectThroughRelay(
      hardware,
      'electionPort',
    );
    clientSocket.end(
      encodeInitialMessage(1, `${LOOPBACK}:${hardware.peerAddress(1, 1).electionPort}`),
    );
    const port = hardware.peerAddress(2, 1).electionPort;
    assert.deepEqual(readInitialMessage(await buffer(serverSocket))?.addresses, [
      { host: LOOPBACK, port },
    ]);
  });

  it('forward datagrams, and drop them during a partition', async (t) => {
    const hardware = await buildRelays(t);
    const udp = dgram.createSocket('udp4').bind(hardware.peerAddress(2, 2).electionPort, LOOPBACK);
    t.after(() => udp.close());
    const first = once(udp, 'message');
    for (const [text, wiring] of [
      ['lost', CUT],
      ['heard', computeWiring([])],
    ] as const) {
      await hardware.connect(wiring);
      udp.send(text, hardware.peerAddress(1, 2).electionPort, LOOPBACK);
      await runIterations();
    }
    assert.equal(String((await first)[0]), 'heard');
  });
});

it('rejects invalid setups with a remedy', async () => {
  const open = async (options: Partial<BoardsOptions>): Promise<void> => {
    await (await openBoards({ kind: 'processes', layout: { boards: [{}] }, ...options })).close();
  };
  const openWithKey = (key: string) => open({ layout: { boards: [{ config: { [key]: 'x' } }] } });
  await assert.rejects(open({ layout: { boards: [] } }), /1 to 9 boards, not 0/);
  await assert.rejects(openWithKey('dataLogDir'), /remove dataLogDir/);
  await assert.rejects(openWithKey('a\nb'), /is not a valid zoo.cfg key/);
  const layout: Layout = { boards: [{ program: 'other' }] };
  await assert.rejects(open({ layout }), LayoutError);
  await assert.rejects(
    open({ layout, other: import.meta.dirname }),
    /has no dist.*specify a built Picket/,
  );
  await assert.rejects(open({ layout, other: import.meta.filename }), /cannot unpack --other/);
});
