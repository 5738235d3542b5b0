/** When a leader writes the boards' addresses, and whose entries it keeps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeBoardAddresses } from '../../../../../node/common/formats/access-document.ts';
import {
  BOARD_ADDRESSES_MAX,
  pickAddresses,
} from '../../../../../node/core/boards/address-report.ts';
import { BOARD_ADDRESSES_PATH } from '../../../../../node/core/tree/access-znodes.ts';
import {
  AddressRecord,
  type AddressRecordOptions,
  CHANGE_INTERVAL_MS,
} from '../../../../../node/server/runtime/board/address-record.ts';
import { ManualClock } from '../../../../helpers/sim/manual-clock.ts';
import { runIterations } from '../../../../helpers/system/processes.ts';

const REPORT_MS = 5000;

/** Server 1 leads servers 2 and 3. */
class Leader {
  readonly clock = new ManualClock();
  readonly servers = [1, 2, 3].map((sid) => ({ sid, host: `board${sid}` }));
  readonly links = new Map<number, number>();
  readonly record: AddressRecord;
  writes = 0;
  isRefusing = false;
  private data: Uint8Array | undefined;

  constructor() {
    const { servers, clock } = this;
    const writeAccessZnode = (_: string, data: Uint8Array, done: (ok: boolean) => void): void => {
      this.writes += 1;
      if (!this.isRefusing) this.data = data;
      done(!this.isRefusing);
    };
    const get = (path: string) =>
      path === BOARD_ADDRESSES_PATH && this.data ? { data: this.data } : undefined;
    const options = {
      config: { sid: 1, servers },
      zab: { configurations: { isReconfigured: true, committed: { servers } } },
      clock,
      ownAddresses: () => ['10.0.0.1'],
      isClosed: () => true,
      tree: () => ({ get }),
      leaderService: () => ({ writeAccessZnode }),
    } as unknown as AddressRecordOptions;
    this.record = new AddressRecord(options, (sid) => this.links.get(sid));
    this.record.handleRoleChange();
  }

  get addresses(): string[] {
    return decodeBoardAddresses(this.data ?? null)?.servers.flatMap((it) => it.addresses) ?? [];
  }

  async report(sid: number, addresses: string[], link = sid): Promise<void> {
    this.links.set(sid, link);
    this.record.handleReport(sid, link, { addresses, isClosed: true });
    await runIterations(2);
  }

  async wait(ms = REPORT_MS): Promise<void> {
    this.clock.advance(ms);
    this.record.poll();
    await runIterations(2);
  }
}

test('unchanged reports cause no write, also under a new leader', async () => {
  const leader = new Leader();
  for (const sid of [2, 3]) await leader.report(sid, [`10.0.0.${sid}`]);
  const { writes } = leader;
  leader.record.handleRoleChange();
  await leader.report(2, ['10.0.0.2'], 12);
  await leader.wait();
  assert.deepEqual(leader.addresses, ['10.0.0.1', '10.0.0.2', '10.0.0.3']);
  assert.equal(leader.writes, writes);
});

test('only members have an entry, and a replaced board loses its own', async () => {
  const leader = new Leader();
  for (const sid of [2, 3, 4]) await leader.report(sid, [`10.0.0.${sid}`]);
  leader.links.delete(3);
  // Server 2 is online, so only its name has changed.
  for (const server of leader.servers) server.host += '.local';
  await leader.wait();
  assert.deepEqual(leader.addresses, ['10.0.0.1', '10.0.0.2']);
  await leader.report(3, ['10.0.0.33'], 13);
  leader.record.handleRoleChange();
  leader.servers.splice(1, 2, { sid: 3, host: 'spare' });
  await leader.wait();
  assert.deepEqual(leader.addresses, ['10.0.0.1']);
});

test('an address that comes and goes does not delay a new one', async () => {
  const leader = new Leader();
  for (let i = 0; i < 50; i += 1)
    await leader.report(2, i % 2 ? ['10.0.0.2', '::2'] : ['10.0.0.2']);
  assert.ok(leader.writes < 10, `${leader.writes} writes`);
  await leader.report(2, ['10.0.0.2', 'fd00::2']);
  assert.ok(leader.addresses.includes('fd00::2'));
});

test('ever new addresses are written at a bounded rate, but a new link at once', async () => {
  const leader = new Leader();
  for (let i = 1; i <= 50; i += 1) await leader.report(2, [`fe80::${i}`]);
  assert.ok(leader.writes <= 12, `${leader.writes} writes`);
  await leader.wait(CHANGE_INTERVAL_MS);
  assert.deepEqual(leader.addresses, ['10.0.0.1', 'fe80::50']);
  await leader.report(2, ['10.0.0.22'], 12);
  assert.deepEqual(leader.addresses, ['10.0.0.1', '10.0.0.22']);
});

test('a refused write is not repeated', async () => {
  const leader = new Leader();
  leader.isRefusing = true;
  for (let i = 0; i < 3; i += 1) await leader.wait();
  assert.equal(leader.writes, 1);
});

test('a report has only valid addresses, and loses link-local ones first', () => {
  const many = Array.from({ length: 100 }, (_, i) => `fe80::${i}`);
  const picked = pickAddresses([...many, 'fd00::1', '10.0.0.0/8', 'board', 7, '10.0.0.1']);
  assert.deepEqual(picked.slice(0, 3), ['10.0.0.1', 'fd00::1', 'fe80::0']);
  assert.equal(picked.length, BOARD_ADDRESSES_MAX);
});
