/**
 * The zkCli script that runs against ZooKeeper and Picket: every command and option. It
 * includes errors, because their wording depends on the error code.
 */
import { isZooKeeper39 } from '../../helpers/apache/versions.ts';

/** Empty with zkCli 3.8, which lacks these options. */
export const ADDED_IN_3_9: readonly string[] = isZooKeeper39
  ? [
      ...['create /new ab', 'get -b /new', 'get -x /new', 'get -b -x /new', 'set -b /new Y2Q='],
      ...['get /new', 'set /new ZWY= -b', 'get -x /new', 'addWatch -m PERSISTENT /new'],
      ...['addWatch -m PERSISTENT_RECURSIVE /new', 'get -w /new'],
      ...['removewatches /new -p', 'removewatches /new -p'],
      ...['set /new 1', 'removewatches /new -r', 'removewatches /new -r', 'set /new 2'],
      'delete /new',
    ]
  : [];

const NODES = [
  ...['ls /', 'ls -R /zookeeper', 'get -s /zookeeper/quota', 'config'],
  ...['create /a one', 'create /a again', 'create /none/x data', 'create /bad/ data'],
  ...['create /zookeeper/x data', 'get /a', 'get -s /a', 'stat /a', 'stat /none', 'set /a two'],
  ...['set -s /a three', 'set -v 0 /a four', 'set -s -v 2 /a four', 'create /empty'],
  ...['get -s /empty', 'create -s /a/s- x', 'create -s /a/s- y', 'create -e /a/e mine'],
  ...['create -e -s /a/es- mine', 'create /a/e/child no', 'create -c /container'],
  ...['create /container/child', 'create -t 60000 /ttl x', 'create -s -t 60000 /ttls x'],
  ...['get -s /a/e', 'ls /a', 'ls -s /a', 'ls -R /a', 'getEphemerals', 'getEphemerals /a'],
  ...['getEphemerals /none', 'getAllChildrenNumber /a', 'getAllChildrenNumber /'],
  ...['getAllChildrenNumber /none'],
];

const WATCHES = [
  ...['get -w /a', 'set /a watched', 'ls -w /a', 'create /a/new', 'stat -w /a/new'],
  ...['delete /a/new', 'addWatch -m PERSISTENT_RECURSIVE /a', 'create /a/r', 'create /a/r/s'],
  ...['set /a/r/s x', 'delete /a/r/s', 'delete /a/r', 'removewatches /a', 'create /a/unwatched'],
  ...['addWatch -m PERSISTENT /a', 'create /a/p', 'set /a x', 'set /a/p x', 'delete /a/p'],
  ...['removewatches /a -a', 'addWatch /a/unwatched', 'set /a/unwatched 1'],
  ...['removewatches /a/unwatched -l', 'get -w /a', 'removewatches /a -c', 'removewatches /a -d'],
  ...['ls -w /a', 'removewatches /a -d', 'removewatches /a -c -l', 'removewatches /a'],
  ...['stat -w /later', 'removewatches /later', 'ls -R -w /container', 'create /container/new'],
  // The event thread prints the result of a sync, so it flushes earlier events.
  ...['set /container x', 'sync /', 'printwatches off', 'get -w /a', 'set /a unseen', 'sync /'],
  ...['printwatches on', 'config -w'],
];

const ACCESS = [
  ...['getAcl /a', 'getAcl -s /a', 'whoami', 'addauth digest user:secret', 'whoami'],
  ...['create /private x auth::cdrwa', 'getAcl /private', 'setAcl -s /a world:anyone:cdrw'],
  ...['setAcl /a world:anyone:cdrwa', 'setAcl -v 9 /a world:anyone:r', 'setAcl /a nosuch:x:r'],
  ...['setAcl -v 2 /a world:anyone:cdrwa', 'create /readonly x world:anyone:r'],
  ...['set /readonly y', 'setAcl /readonly world:anyone:r', 'create /readonly/x y'],
  ...['getAcl -s /readonly', 'create /tree', 'create /tree/a', 'create /tree/a/b'],
  ...['setAcl -R /tree world:anyone:cdrwa', 'getAcl -s /tree/a/b'],
  ...['create /ip x ip:127.0.0.1:cdrwa', 'getAcl /ip', 'set /ip y'],
  ...['create /digest x digest:user:wrong=:cdrwa', 'set /digest y'],
];

/** Picket enforces hard quotas by default; ZooKeeper only if configured. */
const QUOTAS = [
  ...['setquota -n 3 /a/unwatched', 'listquota /a/unwatched', 'create /a/unwatched/1'],
  ...['listquota /a/unwatched', 'delquota -n /a/unwatched', 'listquota /a/unwatched'],
  ...['delquota /a/unwatched', 'listquota /a/unwatched', 'create /q', 'setquota -b 100 /q'],
  ...['setquota -N 2 /q', 'setquota -B 20 /q', 'listquota /q', 'create /q/1 12345'],
  ...['create /q/2 x', 'set /q/1 123456789012345678901234567890', 'set /q/1 1234', 'listquota /q'],
  ...['setquota -n 1 /q/1', 'setquota -n 1 /', 'setquota -N 1 /q', 'setquota -n 1 /none'],
  ...['get /zookeeper/quota/q/zookeeper_limits', 'get /zookeeper/quota/q/zookeeper_stats'],
  ...['delquota -N /q', 'delquota -B /q', 'create /q/2 x', 'delquota -b /q', 'listquota /q'],
  ...['ls -R /zookeeper/quota', 'delquota /q', 'delquota /q', 'ls -R /zookeeper/quota'],
];

const CLEANUP_AND_MISC = [
  ...['delete /a', 'delete -v 7 /empty', 'delete /empty', 'delete /empty'],
  ...['deleteall -b 2 /tree', 'deleteall /a', 'deleteall /none', 'ls -R /'],
  ...['reconfig -remove 3', 'reconfig -s -add server.9=127.0.0.1:1:2;3', 'reconfig -v 1 -remove 3'],
  ...['reconfig -members server.1=127.0.0.1:1:2;3', 'sync /', 'sync /none', 'history', 'redo 3'],
  ...['config -c', 'nosuch'],
];

export const SCRIPT: readonly string[] = [
  ...NODES,
  ...WATCHES,
  ...ACCESS,
  ...QUOTAS,
  ...ADDED_IN_3_9,
  ...CLEANUP_AND_MISC,
];
