/**
 * Sends four-letter words to a client port and parses the responses. The formats come from the
 * ZooKeeper administrator's guide, "The Four Letter Words".
 */
import net from 'node:net';

const RESPONSE_TIMEOUT_MS = 3_000;

export interface ServerReport {
  /** `3.8.0-…`, as printed after `Zookeeper version:`. */
  readonly version: string;
  /** leader, follower, observer, standalone or read-only. */
  readonly mode: string;
  readonly zxid: number;
  readonly connections: number;
  readonly outstanding: number;
  readonly nodeCount: number;
}

/** The full response, or '' if the connection fails or times out. */
export function fourLetter(
  port: number,
  word: string,
  timeoutMs = RESPONSE_TIMEOUT_MS,
  host = '127.0.0.1',
): Promise<string> {
  return new Promise((resolve) => {
    let response = '';
    const socket = net.connect({ port, host }, () => socket.write(word));
    const timer = setTimeout(() => {
      response = '';
      socket.destroy();
    }, timeoutMs);
    socket.setEncoding('utf8');
    socket.on('data', (text) => {
      response += text;
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      clearTimeout(timer);
      resolve(response);
    });
  });
}

/** Parses `srvr` or `stat` output; undefined if the server is not serving. */
export function parseSrvr(response: string): ServerReport | undefined {
  const field = (name: string): string | undefined =>
    new RegExp(`^${name}: (.*)$`, 'm').exec(response)?.[1]?.trim();
  const mode = field('Mode');
  const zxid = field('Zxid');
  if (mode === undefined || zxid === undefined) return undefined;
  return {
    version: field('Zookeeper version') ?? '',
    mode,
    zxid: Number(zxid),
    connections: Number(field('Connections')),
    outstanding: Number(field('Outstanding')),
    nodeCount: Number(field('Node count')),
  };
}

/** Parses `mntr` output: `zk_<key>\t<value>` lines. */
export function parseMntr(response: string): Map<string, string> {
  const values = new Map<string, string>();
  for (const line of response.split('\n')) {
    const tab = line.indexOf('\t');
    if (tab > 0) values.set(line.slice(0, tab), line.slice(tab + 1).trim());
  }
  return values;
}

/** The parsed `srvr` output; undefined if the server is not serving. */
export async function serverReport(port: number): Promise<ServerReport | undefined> {
  return parseSrvr(await fourLetter(port, 'srvr'));
}
