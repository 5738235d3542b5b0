/**
 * The port of `picket up` for browsers: MQTT over WebSockets, and the example page. A browser lets
 * any web site open a WebSocket to 127.0.0.1, so the listener also checks `Origin`.
 */
import { once } from 'node:events';
import http from 'node:http';
import type { Duplex } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import { createWebSocketStream, WebSocketServer } from 'ws';
import { isLoopback } from '../../../server/net/names.ts';
import { EXAMPLE_FILES } from './example-files.js';

/** Enough for a write of the largest znode. ws would otherwise buffer 100 MiB per connection. */
const MESSAGE_BYTES_MAX = 4 * 1024 * 1024;
/** A web site can use any number of origins, and must not flood the terminal. */
const REPORTED_ORIGINS_MAX = 10;
const REMEDY = 'serve the page from http://localhost or http://127.0.0.1';

/** Rejects if the port cannot be opened. */
export async function listenForWebSockets(
  port: number,
  onStream: (stream: Duplex) => void,
  print: (text: string) => void,
): Promise<http.Server> {
  const reported = new Set<string>();
  const webSockets = new WebSocketServer({
    noServer: true,
    maxPayload: MESSAGE_BYTES_MAX,
    handleProtocols: (offered) => [...offered].find((name) => name.startsWith('mqtt')) ?? false,
    verifyClient: ({ origin }: { origin: string | undefined }, done) => {
      // Browsers always send an origin. Other programs could just as well use the TCP port.
      if (origin === undefined || isLocalOrigin(origin)) return done(true);
      // A browser does not tell the page why a WebSocket failed.
      if (!reported.has(origin) && reported.size < REPORTED_ORIGINS_MAX) {
        reported.add(origin);
        print(`Note: the MQTT broker refused ${describePage(origin)}; ${REMEDY}.`);
      }
      done(false, 403, `This origin is not allowed; ${REMEDY}.\n`);
    },
  });
  const server = http.createServer(serveExample);
  server.on('upgrade', (request, socket, head) => {
    webSockets.handleUpgrade(request, socket, head, (webSocket) => {
      const stream = createWebSocketStream(webSocket);
      // The broker writes a packet field by field. A message for each would swamp a browser.
      stream._writev = (writes, done) =>
        webSocket.send(Buffer.concat(writes.map(({ chunk }) => chunk)), done);
      onStream(stream);
    });
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return server;
}

function serveExample(
  { url = '', method, headers }: http.IncomingMessage,
  response: http.ServerResponse,
): void {
  const file = EXAMPLE_FILES.find(({ name }) => url.split('?')[0] === `/${name}`);
  response.setHeader('content-type', 'text/plain');
  if (!isLocalOrigin(`http://${headers.host}`)) {
    response.writeHead(421).end('Unknown host name; use localhost or 127.0.0.1.\n');
  } else if (method !== 'GET' && method !== 'HEAD') {
    response.writeHead(405, { allow: 'GET, HEAD' }).end('Method not allowed.\n');
  } else if (file === undefined) {
    response.writeHead(404).end('Not found. The example page is at /.\n');
  } else {
    response.writeHead(200, { 'content-type': file.type, 'cache-control': 'no-cache' });
    response.end(gunzipSync(Buffer.from(file.gzip, 'base64')));
  }
}

/**
 * Decides by the name, never by what it resolves to, which defeats DNS rebinding. `null` is not
 * local: files have that origin, but so has a sandboxed frame of any web site.
 */
function isLocalOrigin(origin: string): boolean {
  const [, host] = /^https?:\/\/([\w.-]+|\[::1\])(?::\d+)?$/.exec(origin.toLowerCase()) ?? [];
  if (host === undefined) return false;
  return host === '[::1]' || /(^|\.)localhost$/.test(host) || isLoopback(host);
}

function describePage(origin: string): string {
  if (origin === '') return 'a page without an origin';
  if (origin === 'null' || origin === 'file://') return 'a page from a file or a sandboxed frame';
  return `a page from ${origin.slice(0, 100).replace(/[^ -~]/g, '?')}`;
}
