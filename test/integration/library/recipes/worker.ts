/** An application that uses every recipe at once, and reports to its parent: `ID SERVERS SEED`. */
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Cache,
  connect,
  isError,
  json,
  type Lock,
  type Stream,
} from '../../../../node/client/library/index.ts';
import { Prng } from '../../../../node/core/prng.ts';
import {
  type Command,
  type Hold,
  IMPATIENT,
  LOCKS,
  type LockName,
  type Message,
  PERMITS,
  SESSION_TIMEOUT_MS,
} from './history.ts';

const STEP_MS = SESSION_TIMEOUT_MS / 80;
/** What faults may cause. Any other error is reported. */
const EXPECTED = ['ConnectionLoss', 'SessionExpired', 'Timeout', 'Aborted', 'LockLost'] as const;

const [id = '', servers = '', seed = ''] = process.argv.slice(2);
const random = new Prng(Number(seed));
const options = { sessionTimeoutMs: SESSION_TIMEOUT_MS, timeoutMs: 60_000, onError: reportError };
// Locks have a session of their own, so that no unanswered write holds up their probes.
const [locks, zk] = await Promise.all([connect(servers, options), connect(servers, options)]);

const list = zk.node('/list', json<string[]>());
const cache = await zk.cache('/tree');
const service = await zk.service('orders');
const member = await zk.join('/group', id, '1');
const instance = await zk.register('orders', { address: id, port: 1 }, { id });
const members = follow(zk.watchMembers('/group'));
const value = follow(list.watch());
const leader = follow(zk.watchLeader('/election'));
const jobs: string[] = [];
watchPair(await zk.cache('/pair')).catch(reportError);

let working = new AbortController();
let loops: Promise<unknown> = Promise.resolve();
let isKeeping = false;
let wasVictim = false;
let hasDelayedUpdate = false;
let revision = 1;
let serial = 0;

const COMMANDS: Record<Command, () => unknown> = {
  work() {
    working = new AbortController();
    wasVictim = false;
    loops = Promise.all([
      ...LOCKS.map((name) => repeat(() => contend(name), STEP_MS)),
      ...[append, changeTree, visit, revise].map((step) => repeat(step, 8 * STEP_MS)),
      // The second `append` makes updates of one client overlap.
      ...[append, changePair, storeJob, updateRecreated, storeSecret].map((step) =>
        repeat(step, 24 * STEP_MS),
      ),
    ]);
  },
  keep() {
    isKeeping = true;
    wasVictim = true;
  },
  release() {
    isKeeping = false;
  },
  async rest() {
    isKeeping = false;
    working.abort();
    await loops;
    send({ type: 'resting' });
  },
  report() {
    const views = {
      cache: cache.all().map((znode) => `${znode.path} ${znode.stat.mzxid} ${znode.text()}`),
      group: Array.from(members.latest ?? [], ([name, znode]) => `${name} ${znode.text()}`),
      discovery: service.instances().map((it) => `${it.id} ${it.port}`),
      'value watch': value.latest?.value ?? [],
      'leader watch': leader.latest ? [leader.latest.id] : [],
    };
    send({ type: 'report', views, jobs, registration: `${id} ${revision}` });
  },
};
process.on('message', (command: Command) => COMMANDS[command]());
process.on('disconnect', () => process.exit());
send({ type: 'ready' });

async function repeat(step: () => Promise<unknown>, pauseMsMax: number): Promise<void> {
  while (!working.signal.aborted) {
    await step().catch(reportUnexpected);
    // Paces the workload, so that the workers interleave differently. No check waits on this.
    await delay(STEP_MS + random.below(pauseMsMax));
  }
}

function contend(name: LockName): Promise<void> {
  const path = `/${name}`;
  const isShared = isKeeping ? name === 'shared' : /shared|write/.test(name) && random.oneIn(2);
  // Some waits are given up, at any stage.
  const timeoutMs = random.oneIn(8) ? 1 + random.below(STEP_MS) : undefined;
  const common = {
    id: timeoutMs === undefined ? id : IMPATIENT,
    signal: working.signal,
    timeoutMs,
    ifAvailable: random.oneIn(8),
  };
  const work = (lock: Lock) => hold(name, lock, isShared);
  if (name === 'election') {
    // Without a callback, the library has to clean up after a lost term.
    return locks
      .lead(path, common)
      .then((term) => work(term).finally(() => term.isHeld && term.release()));
  }
  if (name === 'semaphore') return locks.semaphore(path, { ...common, permits: PERMITS }, work);
  const mode = name === 'exclusive' ? name : isShared ? 'shared' : 'write';
  return locks.lock(path, { ...common, mode }, work);
}

/** A holder that ignores the loss of its lock, and relies on the guard of its writes. */
async function hold(name: LockName, lock: Lock, isShared: boolean): Promise<void> {
  const startMs = nowMs();
  const record: Hold = {
    ...{ lock: name, worker: id, isShared, token: lock.token, startMs },
    ...{ heldUntilMs: startMs, abortedAtMs: startMs, wasPaused: false },
    ...{ writeZxids: [], wasFenced: false },
  };
  let sampledAtMs = startMs;
  const sample = (): void => {
    const atMs = nowMs();
    if (atMs - sampledAtMs > SESSION_TIMEOUT_MS / 4) record.wasPaused = true;
    sampledAtMs = atMs;
    if (lock.isHeld) record.heldUntilMs = atMs;
  };
  const sampler = setInterval(sample, STEP_MS);
  const stopWork = (): void => {
    clearInterval(sampler);
    record.abortedAtMs = nowMs();
    sample();
    if (!lock.isHeld) send({ type: 'lost', lock: name });
  };
  // The start may have been recorded long after the grant.
  const hasStarted = lock.isHeld && !lock.signal.aborted;
  lock.signal.addEventListener('abort', stopWork);
  const write = async (): Promise<void> => {
    try {
      const [, result] = await locks.transaction().guard(lock).set('/fence', id).commit();
      record.writeZxids.push(result?.stat?.mzxid ?? Number.NaN);
    } catch (error) {
      if (isError(error, 'LockLost')) record.wasFenced = true;
      else if (isError(error, 'ConnectionLoss', 'SessionExpired')) await write();
      else throw error;
    }
  };
  try {
    await write();
    send({ type: 'acquired', lock: name });
    // A watch that the fault freezes before it has a leader would be right in the end, by chance.
    const isWatched = () => name !== 'election' || leader.latest?.token === lock.token;
    while (isKeeping && lock.isHeld && !isWatched()) await delay(STEP_MS);
    const keeps = isKeeping && isShared === (name === 'shared') && lock.isHeld;
    if (keeps) send({ type: 'kept', lock: name });
    // Long enough for the holders of a semaphore to meet.
    do await delay(name === 'semaphore' ? 10 * STEP_MS : STEP_MS);
    while (keeps && isKeeping);
    await write();
  } finally {
    lock.signal.removeEventListener('abort', stopWork);
    if (!lock.signal.aborted) stopWork();
    clearInterval(sampler);
    if (hasStarted) send({ type: 'hold', hold: record });
  }
}

async function append(): Promise<void> {
  const entry = uniqueName();
  try {
    await list.update(async (old = []) => {
      // Conflicts are rare by chance, so one update outlasts the other workers' pauses.
      if (old.length > 0 && !hasDelayedUpdate) {
        hasDelayedUpdate = true;
        await delay(10 * STEP_MS);
      }
      return [...old, entry];
    });
    send({ type: 'update', update: { id: entry, outcome: 'done' } });
  } catch (error) {
    if (isError(error)) send({ type: 'update', update: { id: entry, outcome: error.outcome } });
    throw error;
  }
}

/** Deletes and recreates a few paths over and over, and leaves some changes that last. */
async function changeTree(): Promise<unknown> {
  if (random.oneIn(4)) return await zk.node(`/tree/lasting/${uniqueName()}`).set('');
  const names = Array.from({ length: 1 + random.below(3) }, () => random.pick(['a', 'b']));
  const path = ['/tree', ...names].join('/');
  if (random.oneIn(3)) return await zk.delete(path, { recursive: true });
  return await zk.node(path).set(uniqueName());
}

function changePair(): Promise<unknown> {
  const text = uniqueName();
  return zk.transaction().set('/pair/a', text).set('/pair/b', text).commit();
}

async function watchPair(pair: Cache): Promise<void> {
  for await (const _ of pair.changes()) {
    const [a, b] = pair.children('/pair').map((znode) => znode.text());
    if (a !== b) send({ type: 'violation', text: `transaction: the cache has ${a} and ${b}` });
  }
}

async function storeJob(): Promise<void> {
  const job = uniqueName();
  const runner = await zk.join(`/jobs/${job}/runners`, id);
  await zk.set(`/jobs/${job}`, 'done').finally(() => runner.close());
  jobs.push(job);
}

async function updateRecreated(): Promise<void> {
  const { path } = await zk.create(`/recreated/${uniqueName()}`, 'old', { parents: true });
  const entry = await zk.node(path).update(async (old = '') => {
    if (old === 'old') await zk.transaction().delete(path).create(path, 'new').commit();
    return old;
  });
  if (entry.value !== 'new')
    send({ type: 'violation', text: `recreation: ${path} is overwritten` });
}

async function storeSecret(): Promise<void> {
  try {
    await zk.node('/').set('secret', { acl: [{ scheme: 'ip', id: '127.0.0.1', perms: 'rw' }] });
    send({ type: 'violation', text: 'secret: it is stored in an open znode' });
  } catch (error) {
    if (!isError(error, 'InvalidACL')) throw error;
  }
}

/** A member or instance that leaves again, sometimes before it has been created. */
async function visit(): Promise<void> {
  const timeoutMs = random.oneIn(4) ? 1 + random.below(STEP_MS) : undefined;
  const visitor = await (random.oneIn(2)
    ? zk.join('/group', uniqueName(), '', { timeoutMs })
    : zk.register('orders', { address: id, port: 1 }, { timeoutMs }));
  await visitor.close();
}

/** An update would also restore a lost registration, so a victim makes none after `keep`. */
async function revise(): Promise<void> {
  if (wasVictim) return;
  revision += 1;
  await Promise.all([
    member.update(`${revision}`),
    instance.update({ address: id, port: revision }),
  ]);
}

function follow<T>(stream: Stream<T>): { latest: T | undefined } {
  const view: { latest: T | undefined } = { latest: undefined };
  const read = async (): Promise<void> => {
    for await (const latest of stream) view.latest = latest;
  };
  read().catch(reportError);
  return view;
}

function reportUnexpected(error: unknown): void {
  if (!isError(error, ...EXPECTED, 'NotAvailable')) reportError(error);
}

function reportError(error: unknown): void {
  send({ type: 'error', text: error instanceof Error ? `${error.stack}` : String(error) });
}

function send(message: Message): void {
  process.send?.(message);
}

function uniqueName(): string {
  serial += 1;
  return `${id}-${serial}`;
}

function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
