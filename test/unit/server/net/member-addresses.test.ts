/** Which sources count as the address of a member. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemTimers } from '../../../../node/common/system/system-clock.ts';
import { MemberAddresses } from '../../../../node/server/net/peer/member-addresses.ts';

test('names are resolved, and again when an unknown address appears', async () => {
  let address = '10.0.0.2';
  const names = { lookUp: async () => [address], isOwn: async () => true };
  const members = new MemberAddresses(names, systemTimers);
  members.setHosts(['10.0.0.1', 'board2']);
  await null;
  assert.ok(members.includes('::ffff:10.0.0.1') && members.includes('10.0.0.2'));
  address = '10.0.0.9';
  assert.ok(!members.includes('10.0.0.9'));
  await null;
  assert.ok(members.includes('10.0.0.9') && !members.includes('10.0.0.2'));
  members.setHosts(['10.0.0.1']);
  assert.ok(!members.includes('10.0.0.9') && !members.includes('127.0.0.1'));
});
