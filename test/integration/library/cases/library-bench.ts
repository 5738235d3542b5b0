/** Runs a case of the library's tests in a chroot of its own, and closes whatever it has opened. */
import assert from 'node:assert/strict';
import {
  type Client,
  type ConnectOptions,
  connect,
  type ErrorCode,
  isError,
  type PicketError,
  type Stream,
} from '../../../../node/client/library/index.ts';
import { ClientLink } from '../../../helpers/clients/client-link.ts';
import { until, withTimeout } from '../../../helpers/system/processes.ts';

const WAIT_MS = 60_000;

export type Cases = Readonly<Record<string, (bench: Bench) => Promise<void>>>;

export interface Bench {
  /** A client without a link or login. */
  readonly zk: Client;
  readonly isApache: boolean;
  /** The connect string without the chroot. */
  readonly server: string;
  readonly chroot: string;
  /** `below` is appended to the chroot. */
  open(options?: ConnectOptions, below?: string): Promise<Client>;
  openLinked(options?: ConnectOptions): Promise<[Client, ClientLink]>;
  openLinks(count: number): Promise<ClientLink[]>;
  openAt(links: readonly ClientLink[], options?: ConnectOptions): Promise<Client>;
}

export async function runCase(body: Cases[string], port: number, isApache: boolean): Promise<void> {
  const server = `127.0.0.1:${port}`;
  const chroot = `/${crypto.randomUUID()}`;
  const clients: Client[] = [];
  const links: ClientLink[] = [];
  const reported: Error[] = [];
  const connectTo = async (servers: string, options?: ConnectOptions): Promise<Client> => {
    const onError = (error: Error): void => void reported.push(error);
    const patient = { sessionTimeoutMs: WAIT_MS, timeoutMs: WAIT_MS, onError };
    const client = await connect(servers, { ...patient, ...options });
    clients.push(client);
    return client;
  };
  const open: Bench['open'] = (options, below = '') => connectTo(server + chroot + below, options);
  const openLink = async (): Promise<ClientLink> => {
    const link = await ClientLink.open([port]);
    links.push(link);
    return link;
  };
  const openLinks: Bench['openLinks'] = (length) => Promise.all(Array.from({ length }, openLink));
  const openAt: Bench['openAt'] = (through, options) =>
    connectTo(through.map((it) => it.connectString).join() + chroot, options);
  const openLinked: Bench['openLinked'] = async (options) => {
    const link = await openLink();
    return [await openAt([link], options), link];
  };
  try {
    const zk = await open();
    await zk.create('/');
    await body({ zk, isApache, server, chroot, open, openLinked, openLinks, openAt });
    assert.deepEqual(reported, []);
  } finally {
    await Promise.all(clients.map((client) => client.close()));
    for (const link of links) link.close();
  }
}

/** Asserts that the call fails with this code and these fields. */
export async function fails(
  call: Promise<unknown> | (() => unknown),
  code: ErrorCode,
  fields: Partial<Record<keyof PicketError, unknown>> = {},
): Promise<void> {
  const settled = (async () => await (typeof call === 'function' ? call() : call))();
  await assert.rejects(settled, (error) => isError(error) || assert.fail(String(error)));
  await assert.rejects(settled, { code, ...fields });
}

export async function eventually(
  what: string,
  condition: () => boolean | Promise<boolean>,
): Promise<void> {
  await until(what, WAIT_MS, condition);
}

/** The next value that matches. */
export function next<T>(stream: Stream<T>, matches = (_: T) => true): Promise<T> {
  const read = async (): Promise<T> => {
    const { done, value } = await stream.next();
    assert.ok(!done, 'the stream goes on');
    return matches(value) ? value : await read();
  };
  return withTimeout(WAIT_MS, `a value with ${matches}`, read());
}

/** Runs `meanwhile` while the client has no connection, and waits until it has one again. */
export async function whileCutOff(
  client: Client,
  link: ClientLink,
  meanwhile: () => unknown,
): Promise<void> {
  link.restrictTo([]);
  await eventually('the disconnection', () => client.state === 'disconnected');
  await meanwhile();
  link.heal();
  await eventually('the reconnection', () => client.state === 'connected');
}

/** Ends the client's session, runs `meanwhile`, and waits for the next session. */
export async function expire(client: Client, link: ClientLink, meanwhile?: () => unknown) {
  await whileCutOff(client, link, async () => {
    await link.endSession();
    await meanwhile?.();
  });
}

export async function awaitChildCount(zk: Client, path: string, count: number): Promise<void> {
  await eventually(`${count} children of ${path}`, async () => {
    return ((await zk.stat(path))?.numChildren ?? 0) === count;
  });
}
