/** Tests the load generator's minimal gRPC client against Node.js's HTTP/2 server. */
import assert from 'node:assert/strict';
import http2 from 'node:http2';
import { after, before, describe, it } from 'node:test';
import { EtcdLoad, type EtcdRequest, putRequest, rangeRequest } from '../../bench/etcd-load.ts';

interface Call {
  readonly path: string;
  readonly type: string;
  readonly message: string;
}

/**
 * The gRPC prefix, then Protocol Buffers: key in field 1, value in field 2. Range has
 * "serializable" in field 7.
 */
const PUT = '00000000080a036b6579120176';
const EMPTY_MESSAGE = Buffer.from([0, 0, 0, 0, 0]);

describe('the etcd load client', () => {
  const calls: Call[] = [];
  let server: http2.Http2Server;
  let port = 0;

  before(async () => {
    server = http2.createServer();
    server.on('stream', (stream, headers) => {
      const chunks: Buffer[] = [];
      stream.on('data', (chunk) => chunks.push(Buffer.from(chunk)));
      stream.on('end', () => {
        const message = Buffer.concat(chunks).toString('hex');
        const path = String(headers[':path']);
        calls.push({ path, type: String(headers['content-type']), message });
        stream.respond({ ':status': 200, 'content-type': 'application/grpc' });
        // An error has trailers and no message.
        const isRefused = message.includes(Buffer.from('refuse').toString('hex'));
        stream.end(isRefused ? undefined : EMPTY_MESSAGE);
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const address = server.address();
    if (address !== null && typeof address === 'object') port = address.port;
  });

  after(() => server.close());

  it('sends Put and Range, and reports errors', async () => {
    const requests: EtcdRequest[] = [
      putRequest('key', Buffer.from('v')),
      rangeRequest('key'),
      putRequest('refuse', new Uint8Array(200)),
    ];
    const results = new Map<number, string | null>();
    await new Promise<void>((resolve, reject) => {
      let sent = 0;
      const next = (): EtcdRequest => requests[sent++] ?? rangeRequest('');
      const client = new EtcdLoad({ host: '127.0.0.1', port }, next, {
        ready: () => {
          for (const index of requests.keys()) client.send(1, index);
          client.flush();
        },
        done: (_count, index, error) => {
          results.set(index, error);
          if (results.size === requests.length) client.close().then(resolve, reject);
        },
        free: () => undefined,
        batchDone: () => client.flush(),
        lost: reject,
      });
    });
    assert.deepEqual([...results].sort(), [
      [0, null],
      [1, null],
      [2, 'refused'],
    ]);
    const type = 'application/grpc';
    assert.deepEqual(calls.slice(1, 3), [
      { path: '/etcdserverpb.KV/Put', type, message: PUT },
      { path: '/etcdserverpb.KV/Range', type, message: '00000000070a036b65793801' },
    ]);
    // A value of 200 bytes needs a two-byte length.
    assert.match(calls[3]?.message ?? '', /12c801(?:00){200}$/);
  });
});
