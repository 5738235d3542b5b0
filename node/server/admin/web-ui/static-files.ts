/** Serves the web UI's files, which are built from `browser/`. */
import { gunzipSync } from 'node:zlib';
import type { Exchange } from '../../http/exchange.ts';
import { HttpError } from '../../http/http-error.ts';
import { BROWSER_FILES } from './browser-files.js';

export function sendFile(exchange: Exchange): void {
  const file = BROWSER_FILES.find(({ name }) => exchange.path === `/${name}`);
  if (file === undefined) throw new HttpError(404, 'Not found; the web UI is at /.');
  exchange.allow('GET');
  const compressed = Buffer.from(file.gzip, 'base64');
  const acceptsGzip = /\bgzip\b/.test(String(exchange.request.headers['accept-encoding']));
  exchange.send(200, file.type, acceptsGzip ? compressed : gunzipSync(compressed), {
    Vary: 'Accept-Encoding',
    ...(acceptsGzip ? { 'Content-Encoding': 'gzip' } : {}),
    ...(file.name === '' ? {} : { 'Cache-Control': 'max-age=31536000, immutable' }),
  });
}
