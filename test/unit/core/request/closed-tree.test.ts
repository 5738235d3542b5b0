/** Private subtrees, /zookeeper and quotas in a closed ensemble, and the `inherit` ACL. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { CreateMode, type Ids } from '../../../../node/core/request/requests.ts';
import { ACCESS_PATH, BOARD_ADDRESSES_PATH } from '../../../../node/core/tree/access-znodes.ts';
import {
  type AclList,
  ANYONE,
  type Id,
  OPEN_ACL_UNSAFE,
  Perms,
  READ_ACL_UNSAFE,
} from '../../../../node/core/tree/acl/acl.ts';
import { CONTENDER_ACL, INHERITED_ACL } from '../../../../node/core/tree/acl/inheritance.ts';
import { RECEIPTS_PATH, SENDER_ADDRESS } from '../../../../node/core/tree/mqtt-znodes.ts';
import {
  bytes,
  check,
  create,
  errOf,
  multi,
  remove,
  setAcl,
  setData,
  TreeDriver,
} from '../../../helpers/tree/tree-driver.ts';

const { ok, noAuth, quotaExceeded } = ErrorCode;
const ADDRESS = { scheme: 'ip', id: '10.0.0.7' };
const ANN = { scheme: 'sasl', id: 'ann' };
const BOB = { scheme: 'sasl', id: 'bob' };
const BOB_DIGEST = { scheme: 'digest', id: 'bob:hash' };
const AS_ANN = { ids: [ADDRESS, ANN] };
const AS_SUPER = { ids: [ADDRESS, { scheme: 'super', id: '' }, ANN] };
const ANNS = [grant(ANN)];

function grant(id: Id, perms: number = Perms.all) {
  return { perms, id };
}

function closed(skipAcl = false): TreeDriver {
  const driver = new TreeDriver(undefined, skipAcl);
  driver.isClosed = true;
  return driver;
}

/** The ACL that a child gets below a parent with this one, or the error. */
function childAcl(parent: AclList, ids: Ids, acl = OPEN_ACL_UNSAFE, driver = closed()) {
  const setUp = { ids: [...AS_SUPER.ids, BOB] };
  assert.equal(driver.write(create('/p', 0, parent), setUp).err, ok);
  return driver.write(create('/p/c', 0, acl), { ids }).err || driver.tree.get('/p/c')?.acl;
}

test('every kind of open child inherits, also below a parent that is not committed', () => {
  const driver = closed();
  driver.propose(create('/p', 0, ANNS), AS_ANN);
  driver.propose(create('/p/plain', 0, [grant({ ...ANYONE })]), AS_ANN);
  driver.propose(create('/p/seq', CreateMode.ephemeralSequential), AS_ANN);
  driver.propose(
    { ...create('/p/box', CreateMode.container), type: OpCode.createContainer },
    AS_ANN,
  );
  const ttl = create('/p/ttl', CreateMode.persistentWithTtl);
  driver.propose({ ...ttl, type: OpCode.createTtl, ttlMs: 1000 }, AS_ANN);
  driver.write(multi(create('/p/a'), create('/p/a/b')), AS_ANN);
  const acls = [...driver.tree.all()].filter((it) => it.path.startsWith('/p')).map((it) => it.acl);
  assert.deepEqual(acls, Array(7).fill(ANNS));
  assert.equal(driver.write(setAcl('/p/a', OPEN_ACL_UNSAFE), AS_ANN).err, ok);
  assert.deepEqual(driver.tree.get('/p/a')?.acl, OPEN_ACL_UNSAFE);
});

test('an ACL stays if it is explicit, if everyone may create, or if the ensemble is open', () => {
  assert.deepEqual(childAcl(ANNS, [ANN], READ_ACL_UNSAFE), READ_ACL_UNSAFE);
  assert.deepEqual(childAcl([...ANNS, grant(ANYONE, Perms.create)], [ANN]), OPEN_ACL_UNSAFE);
  assert.deepEqual(childAcl(ANNS, [ANN], OPEN_ACL_UNSAFE, new TreeDriver()), OPEN_ACL_UNSAFE);
});

test('the creator keeps its access, by its safest id', () => {
  const box = [...ANNS, grant(ADDRESS, Perms.create)];
  assert.deepEqual(childAcl(box, [ADDRESS, BOB_DIGEST, BOB]), [...box, grant(BOB)]);
  assert.deepEqual(childAcl(box, [ADDRESS, BOB_DIGEST]), [...box, grant(BOB_DIGEST)]);
  const rest = Perms.read | Perms.write | Perms.delete;
  assert.deepEqual(childAcl(box, [ADDRESS]), [...box, grant(ADDRESS, rest)]);
  const network = [grant({ scheme: 'ip', id: '10.0.0.0/8' }, rest | Perms.create)];
  assert.deepEqual(childAcl(network, [ADDRESS]), network);
  assert.deepEqual(childAcl(READ_ACL_UNSAFE, AS_SUPER.ids), READ_ACL_UNSAFE);
});

test("an auth ACL names a user, and not that user's password", () => {
  const [ids, auth] = [[ADDRESS, BOB_DIGEST, BOB], [grant({ scheme: 'auth', id: '' })]];
  assert.deepEqual(childAcl(OPEN_ACL_UNSAFE, ids, auth), [grant(BOB)]);
  const inOpen = childAcl(OPEN_ACL_UNSAFE, ids, auth, new TreeDriver());
  assert.deepEqual(inOpen, [grant(BOB_DIGEST), grant(BOB)]);
});

test('the inherit ACL works in an open ensemble too, and adds only a blind creator', () => {
  const inherit = (parent: AclList, ids: Ids, acl = INHERITED_ACL) =>
    childAcl(parent, ids, acl, new TreeDriver());
  const shared = [...ANNS, grant(ANYONE, Perms.create | Perms.read)];
  assert.deepEqual(inherit(shared, [BOB]), shared);
  assert.deepEqual(inherit(OPEN_ACL_UNSAFE, [BOB]), OPEN_ACL_UNSAFE);
  const box = [...ANNS, grant(ANYONE, Perms.create)];
  assert.deepEqual(inherit(box, [BOB]), [...box, grant(BOB)]);
  assert.equal(inherit(box, [BOB], CONTENDER_ACL), noAuth);
  assert.equal(inherit([grant(BOB, Perms.create | Perms.read)], [BOB], CONTENDER_ACL), noAuth);
  assert.deepEqual(inherit(READ_ACL_UNSAFE, AS_SUPER.ids, CONTENDER_ACL), READ_ACL_UNSAFE);
  assert.equal(closed().write(setAcl('/', INHERITED_ACL)).err, ErrorCode.invalidAcl);
});

test('a multi cannot multiply a large ACL beyond the size of a transaction', () => {
  const driver = closed();
  const large = [...ANNS, grant({ scheme: 'digest', id: `${'x'.repeat(400_000)}:h` })];
  driver.write(create('/p', 0, large), AS_ANN);
  const ops = Array.from({ length: 100 }, (_, index) => create(`/p/${index}`));
  assert.equal(driver.write(multi(...ops), AS_ANN).err, ErrorCode.marshallingError);
});

for (const skipAcl of [false, true]) {
  test(`only the super user changes /zookeeper once it is closed (skipACL: ${skipAcl})`, () => {
    const driver = new TreeDriver(undefined, skipAcl);
    assert.equal(driver.write(create('/zookeeper/quota/a'), AS_ANN).err, ok);
    driver.isClosed = true;
    for (const request of [
      create('/zookeeper/', CreateMode.persistentSequential),
      create('/zookeeper/quota/a/zookeeper_limits'),
      create(RECEIPTS_PATH),
      setData('/zookeeper', 'x'),
      setAcl('/zookeeper/quota', ANNS),
      multi(create('/mine'), setData('/zookeeper/quota/a', 'x')),
      remove('/zookeeper/quota/a/zookeeper_limits'),
    ]) {
      assert.equal(driver.write(request, AS_ANN).err, noAuth);
      assert.equal(driver.write(request, AS_SUPER).err, ok);
    }
    assert.equal(driver.write(create('/zookeepers'), AS_ANN).err, ok);
    // The fence of a replay.
    const fence = multi(check('/zookeeper/picket/replay/0', -1));
    assert.equal(driver.write(fence, AS_ANN).err, ErrorCode.noNode);
  });

  test(`no ACL opens the access znodes, in an open ensemble too (skipACL: ${skipAcl})`, () => {
    const driver = new TreeDriver(undefined, skipAcl);
    driver.write(setAcl('/zookeeper/config', OPEN_ACL_UNSAFE), AS_SUPER);
    for (const path of [ACCESS_PATH, BOARD_ADDRESSES_PATH]) {
      for (const request of [
        create(path),
        setData(path, 'x'),
        setAcl(path, OPEN_ACL_UNSAFE),
        multi(check(path, 1)),
        create(`${path}/child`),
        remove(`${path}/child`),
        remove(path),
      ]) {
        assert.equal(driver.write(request, AS_ANN).err, noAuth);
        assert.equal(driver.write(request, AS_SUPER).err, ok);
      }
    }
  });
}

test('the MQTT bridge writes its receipts, and nothing else below /zookeeper', () => {
  const driver = closed();
  const asBridge = { ids: [{ scheme: 'ip', id: SENDER_ADDRESS }] };
  const receipt = `${RECEIPTS_PATH}/1`;
  const ops = [create(RECEIPTS_PATH), create(receipt), setData(receipt, 'x')];
  assert.equal(driver.write(multi(...ops), asBridge).err, ok);
  assert.equal(driver.write(setData(receipt, 'y'), AS_ANN).err, noAuth);
  assert.equal(driver.write(create('/zookeeper/quota/a'), asBridge).err, noAuth);
});

test('neither a multi nor a burst gets past a hard quota', () => {
  const driver = closed();
  const data = bytes('count=-1,bytes=-1=;byteHardLimit=10;countHardLimit=3');
  const limits = { ...create('/zookeeper/quota/q/zookeeper_limits'), data };
  const stats = create('/zookeeper/quota/q/zookeeper_stats');
  driver.write(multi(create('/q'), create('/zookeeper/quota/q'), limits, stats), AS_SUPER);
  const [a, b, c] = [create('/q/a'), create('/q/b'), create('/q/c')];
  assert.equal(driver.write(multi(a, b, c)).err, quotaExceeded);
  const burst = [a, b, c, remove('/q/a'), c, setData('/q/b', '123456'), setData('/q/c', '12345')];
  assert.deepEqual(
    burst.map((it) => errOf(driver.propose(it))),
    [ok, ok, quotaExceeded, ok, ok, ok, quotaExceeded],
  );
  assert.equal(driver.write(setData('/q/c', '1234')).err, ok);
});
