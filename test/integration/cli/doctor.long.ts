/**
 * Breaks three boards in the ways that real ones break, and expects `picket doctor` to name the
 * cause first. Each board has its own network namespace, /etc/hosts, firewall, date and small disk,
 * and its server runs as an ordinary user.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { after, afterEach, before, describe, it } from 'node:test';
import type { FindingCode } from '../../../node/core/boards/finding.ts';
import {
  addressOf,
  namespaceFile,
  wrapInBoardNamespace,
  wrapInNewNetwork,
} from '../../../node/tools/lab/boards/virtual/network.ts';
import { buildReleased, LAST_RELEASE } from '../../helpers/apache/released.ts';
import { awaitFirstFinding, doctorReport } from '../../helpers/commands/doctor-command.ts';
import { REPO_DIR, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { mountTmpfs, remount, unmount } from '../../helpers/servers/server-home.ts';
import { setDate, withDate } from '../../helpers/system/faked-date.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { createCertificates, EXPIRED } from '../../helpers/tls/certificates.ts';

const UID = 4242;
const SIDS = [1, 2, 3];
const HOSTS = `127.0.0.1 localhost\n${SIDS.map((n) => `${addressOf(n)} board${n}\n`).join('')}`;
/** faketime leaves files in /dev/shm, which another user's process could trip over. */
const ENTER = 'mount --bind "$0/hosts" /etc/hosts && mount -t tmpfs shm /dev/shm && exec "$@"';
const AS_USER = ['setpriv', `--reuid=${UID}`, `--regid=${UID}`, '--clear-groups'];

if (process.argv[2] !== 'isolated') {
  const again = [process.execPath, ...process.execArgv, import.meta.filename, 'isolated'] as const;
  const [program, ...args] = wrapInNewNetwork(SIDS.length, again);
  process.exit(spawnSync(program, args, { stdio: 'inherit' }).status ?? 1);
}

const sh = (script: string): unknown => execFileSync('sh', ['-ec', script]);
const root = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-doctor-'));
/** The server's user may be unable to enter the directories of this checkout and of Node.js. */
const SERVER = [`${root}/node`, `${root}/repo/dist/node/cli/main.js`, 'server'];

class Board {
  readonly sid: number;
  readonly dir: string;
  readonly file: string;
  readonly dataDir: string;
  readonly prefix: readonly string[];
  server: Program | undefined;

  constructor(sid: number) {
    this.sid = sid;
    this.dir = path.join(root, String(sid));
    this.file = path.join(this.dir, 'zoo.cfg');
    this.dataDir = path.join(this.dir, 'data');
    // Unlike nsenter, this also gives the command its own mounts, and the board's /sys.
    const namespace = path.basename(namespaceFile(sid));
    this.prefix = ['ip', 'netns', 'exec', namespace, 'sh', '-c', ENTER, this.dir];
  }

  write(name: string, text: string): void {
    fs.writeFileSync(path.join(this.dir, name), text);
  }

  /** Later lines replace earlier ones with the same key. */
  configure(...changes: string[]): void {
    const lines = [
      ...['tickTime=500', 'initLimit=20', 'syncLimit=10', 'clientPort=2181', 'picket.trial=true'],
      ...[`dataDir=${this.dataDir}`, `picket.cluster.keyFile=${this.dir}/key`, ...STABLE_LEADER],
      ...['picket.cluster.tls=require', 'picket.journal.segmentBytes=1048576'],
      ...SIDS.map((sid) => `server.${sid}=board${sid}:2888:3888`),
      ...changes,
    ];
    const byKey = new Map(lines.map((line) => [line.split('=')[0], line]));
    this.write('zoo.cfg', `${[...byKey.values()].filter((it) => it.includes('=')).join('\n')}\n`);
  }

  sh(script: string): void {
    const [program, ...args] = wrapInBoardNamespace(this.sid, ['sh', '-ec', script]);
    execFileSync(program, args, { cwd: this.dir });
  }

  spawn(...command: string[]): Program {
    return new Program('ip', [...this.prefix.slice(1), ...command]);
  }

  async stop(): Promise<void> {
    await this.server?.stop();
  }

  /** Resolves when the server is up or has exited. */
  async restart(...changes: string[]): Promise<void> {
    await this.stop();
    this.configure(...changes);
    this.server = this.spawn(...AS_USER, ...withDate(this.dir), ...SERVER, this.file);
    await this.server.waitFor(/picket is up/).catch(() => undefined);
  }

  /** Undoes every fault, and puts back the data in `saved`, if there is any. */
  async repair(): Promise<void> {
    await this.stop();
    remount(this.dataDir, 'rw');
    this.write('hosts', HOSTS);
    this.write('key', 'the key that all boards share\n');
    setDate(this.dir, '+0');
    this.sh(`iptables -F; iptables -P INPUT ACCEPT; nft flush ruleset
      ip addr flush eth0; ip addr add ${addressOf(this.sid)}/24 dev eth0; ip link set eth0 up
      chmod 755 .; chgrp ${UID} key; chmod 640 key
      rm -rf data/*; [ ! -d saved ] || cp -a saved/. data
      echo ${this.sid} > data/myid; chown -R ${UID} data`);
  }

  async expect(code: FindingCode, pattern: RegExp, ...args: string[]): Promise<void> {
    const prefix = [...this.prefix, ...withDate(this.dir)];
    const { PATH } = process.env;
    const call = { file: this.file, prefix, args, env: { PATH: `${root}:${PATH}` } };
    const { findings } = await awaitFirstFinding(call, code, pattern);
    const [first] = findings;
    process.stdout.write(`board ${this.sid}: ${first?.text}\n  ${first?.remedy ?? ''}\n`);
  }
}

const boards = SIDS.map((sid) => new Board(sid));
const [one, two, three] = boards as [Board, Board, Board];
const helpers: Program[] = [];

async function restartAll(changes: (board: Board) => string[] = () => []): Promise<void> {
  await Promise.all(boards.map((board) => board.stop()));
  await Promise.all(boards.map((board) => board.restart(...changes(board))));
}

async function awaitHealthy(): Promise<void> {
  let findings: unknown;
  for (const { server } of boards) assert.match(server?.output ?? '', /picket is up/);
  await until('no findings', 60_000, async () => {
    const report = await doctorReport(one);
    findings = report.findings;
    return report.findings.length === 0;
  }).catch((error) => assert.fail(`${error}: ${JSON.stringify(findings)}`));
}

async function certificateLines(expiredSid?: number): Promise<(board: Board) => string[]> {
  const { boardCa } = await createCertificates();
  for (const board of boards) {
    const name = `board${board.sid}`;
    const validity = board.sid === expiredSid ? { validity: EXPIRED } : {};
    const { file } = await boardCa.board(name, { hosts: [name], ...validity });
    board.write('board.pem', fs.readFileSync(file, 'utf8'));
    board.write('ca.pem', boardCa.cert);
  }
  return ({ dir }) => [
    ...['picket.cluster.tls=off', 'sslQuorum=true'],
    `ssl.quorum.keyStore.location=${dir}/board.pem`,
    `ssl.quorum.trustStore.location=${dir}/ca.pem`,
  ];
}

describe('picket doctor on three boards', () => {
  before(async () => {
    fs.chmodSync(root, 0o755);
    sh(`cd ${root}; mkdir repo; touch node; mount --bind -r ${process.execPath} node
      mount --bind -r ${REPO_DIR} repo`);
    for (const { dataDir } of boards) mountTmpfs(dataDir, 'size=200m,mode=750');
    for (const board of boards) await board.repair();
    await restartAll();
    await awaitHealthy();
    for (const board of boards) {
      await until('the ensemble id', 30_000, () => {
        return spawnSync('grep', ['-q', 'settled', `${board.dataDir}/ensemble`]).status === 0;
      });
    }
    await Promise.all(boards.map((board) => board.stop()));
    for (const board of boards) board.sh('cp -a data saved');
    await restartAll();
    await awaitHealthy();
  });

  afterEach(async () => {
    await Promise.all(helpers.splice(0).map((it) => it.stop()));
    await Promise.all(boards.map((board) => board.stop()));
    for (const board of boards) await board.repair();
    await restartAll();
    await awaitHealthy();
  });

  after(async () => {
    await Promise.all(boards.map((board) => board.stop()));
    const mounts = [...boards.map((it) => it.dataDir), `${root}/node`, `${root}/repo`];
    for (const mount of mounts) unmount(mount);
    fs.rmSync(root, { recursive: true });
  });

  it('a stopped server, a frozen one, and a board without power', async () => {
    process.kill(three.server?.pid ?? Number.NaN, 'SIGSTOP');
    await three.expect('not-responding', /frozen/);
    await one.expect('peer-absent', /server 3 .* may be hung/);
    await three.stop();
    await three.expect('not-running', /server 3/);
    await one.expect('peer-down', /server 3/);
    three.sh('ip link set eth0 down');
    await one.expect('peer-unreachable', /server 3/);
  });

  it('a majority that has only just stopped', async () => {
    await two.stop();
    await three.stop();
    // Without a retry: for some seconds, server 1 may still list the others as looking.
    const { findings } = await doctorReport(one);
    const causes = findings.slice(0, 2).map(({ code }) => code);
    assert.deepEqual(causes, ['peer-down', 'peer-down'], JSON.stringify(findings));
  });

  it('a path that loses large packets in one direction', async () => {
    for (const rule of ['INPUT -i', 'OUTPUT -o']) {
      three.sh(`iptables -F; iptables -A ${rule} eth0 -m length --length 1200: -j DROP`);
      await three.expect('mtu', /this board and servers 1 and 2;/);
      await one.expect('mtu', /this board and server 3;/);
    }
  });

  it('a new board without server lines, and a client port on loopback', async () => {
    await three.stop();
    three.sh('rm -r data/*; echo 3 > data/myid');
    await three.restart('server.1', 'server.2', 'server.3');
    await three.expect('members-differ', /no server\.N lines/);
    await three.repair();
    await three.restart('clientPortAddress=127.0.0.1');
    await three.expect('client-port', /only on 127\.0\.0\.1/);
  });

  it('a member that runs standalone, with and without myid', async () => {
    for (const prepare of ['echo 3 > data/myid', 'true']) {
      await three.stop();
      three.sh(`rm -r data/*; ${prepare}`);
      await three.restart('server.1', 'server.2', 'server.3');
      await one.expect('members-differ', /^server 3 \(board3\) runs standalone/);
      const { findings } = await doctorReport(one);
      const misleading = ['port-blocked', 'duplicate-id', 'foreign-data'];
      assert.ok(!findings.some(({ code }) => misleading.includes(code)), JSON.stringify(findings));
    }
  });

  it('a board that is cut off', async () => {
    three.sh('iptables -A INPUT -i eth0 -j DROP');
    await three.expect('isolated', /board1, board2/);
  });

  it('a blocked election port', async () => {
    one.sh('iptables -A INPUT -i eth0 -p tcp --dport 3888 -j DROP');
    await one.expect('firewall', /election port 3888/);
    await one.restart();
    await one.expect('firewall', /election port 3888/);
    await two.expect('port-blocked', /election port 3888 of server 1/);
  });

  it('a quorum port that nftables rejects', async () => {
    two.sh(`nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }'
      nft add rule inet t c tcp dport 2888 reject`);
    await two.expect('firewall', /quorum port 2888/);
    await three.expect('port-blocked', /quorum port 2888 of server 2/);
  });

  it('a firewall that admits only replies', async () => {
    await one.stop();
    one.sh(`iptables -A INPUT -i lo -j ACCEPT; iptables -A INPUT -p tcp ! --syn -j ACCEPT
      iptables -P INPUT DROP`);
    await one.restart();
    await one.expect('firewall', /by default/);
  });

  it('a port that another program holds', async () => {
    await three.stop();
    const code = "require('net').createServer().listen(3888, () => console.log('up'))";
    helpers.push(three.spawn(process.execPath, '-e', code));
    await helpers[0]?.waitFor(/up/);
    await three.restart();
    await three.expect('port-in-use', /election port 3888 is in use by process \d+/);
    await one.expect('port-blocked', /server 3 .* another program/);
  });

  it('a wrong key, with and without TLS', async () => {
    three.write('key', 'the key of some other cluster\n');
    await three.restart();
    for (const board of [three, one]) await board.expect('handshake', /3\b.* cluster key differs/);
    await restartAll(() => ['picket.cluster.tls=off']);
    for (const board of [three, one]) await board.expect('key-differs', /key of server 3 /);
  });

  it('an unreadable key, and data that root has taken over', async () => {
    three.sh('chmod 600 key');
    await three.restart();
    await three.expect('permissions', /4242 cannot read .*key \(owner root, mode 600\)/);
    three.sh('chmod 640 key; chmod 700 .');
    await three.expect('permissions', /4242 cannot enter .*3 /);
    three.sh('chmod 755 .; chown -R root data/journal');
    await three.restart();
    await three.expect('permissions', /4242 cannot use .*journal/);
    three.sh('chown -R root data');
    await three.expect('permissions', /4242 cannot use .*data /, '--user', String(UID));
  });

  it('a mismatched TLS stage, and a misspelled key', async () => {
    await three.restart('picket.cluster.tls=off');
    for (const board of [three, one]) await board.expect('protection-differs', /off on server 3/);
    await three.restart('picket.cluster.tls', 'picket.cluster.tsl=require');
    await three.expect('misspelled-key', /did you mean picket\.cluster\.tls/);
  });

  it('an expired certificate', async () => {
    await restartAll(await certificateLines(3));
    for (const board of [three, one]) await board.expect('certificate', /board3.* expired/);
  });

  it('a wrong clock, also where it invalidates certificates', async () => {
    setDate(three.dir, '+3h');
    await three.expect('clock', /this board is about 3 h ahead/);
    await one.expect('clock', /server 3 is about 3 h ahead/);
    setDate(three.dir, '-400d');
    await restartAll(await certificateLines());
    await three.expect('clock', /this board is about 40\d days/);
    await one.expect('clock', /server 3 is about 40\d days behind/);
  });

  it('a cloned card, and a missing or wrong id', async () => {
    await three.stop();
    three.sh(`rm -r data/*; cp -a ${two.dir}/saved/. data`);
    await three.restart();
    await three.expect('wrong-id', /myid is 2.* this board is server\.3/);
    await one.expect('duplicate-id', /should be server 3, but has the id 2/);
    await three.stop();
    three.sh('echo 3 > data/myid');
    await three.expect('config', /belongs to server 2, but this is server 3/);
    three.sh('rm data/myid');
    await three.expect('config', /myid is missing/);
  });

  it('differing zoo.cfg files', async () => {
    await three.restart('server.4=board1:2889:3889');
    for (const board of [three, one]) await board.expect('members-differ', /4 on server 3/);
    await three.restart('server.3=board3:2888:3999');
    for (const board of [three, one]) await board.expect('members-differ', /3999 on server 3/);
    await three.restart('server.1', 'server.2', 'server.3');
    await three.expect('members-differ', /standalone/);
    await one.expect('members-differ', /server 3 .* standalone/);
    await three.repair();
    await three.restart('tickTime=2000');
    await one.expect('settings-differ', /tickTime is 2000 on server 3/);
  });

  it('names that do not resolve or lead elsewhere, and a changed address', async () => {
    three.write('hosts', HOSTS.replace('board1', 'other'));
    await three.expect('name', /board1, the host of server 1, does not resolve/);
    three.write('hosts', HOSTS.replace(addressOf(2), '127.0.1.1'));
    await three.expect('name', /board2, .* loopback/);
    three.write(
      'hosts',
      HOSTS.replace(/board[12]/g, (it) => (it === 'board1' ? 'board2' : 'board1')),
    );
    await three.expect('name', /board1, .* 10\.77\.0\.12 .* the address of server 2/);
    three.write('hosts', HOSTS);
    three.sh(`ip addr flush eth0; ip addr add ${addressOf(33)}/24 dev eth0`);
    await three.restart();
    await three.expect('own-address', /10\.77\.0\.13\) is not an address of this machine/);
  });

  it('a full disk, a read-only one, and a damaged journal', async () => {
    await three.stop();
    three.sh('cat /dev/zero > data/filler 2>/dev/null || true');
    await three.expect('disk-full', /is full/);
    three.sh('rm data/filler');
    remount(three.dataDir, 'ro');
    await three.expect('disk-read-only', /read-only/);
    remount(three.dataDir, 'rw');
    // The end mark too, or the server could start without these segments.
    three.sh('for f in data/*/0*; do echo noise | dd of=$f conv=notrunc status=none; done');
    await three.expect('data', /damaged/);
  });

  it('a card from another ensemble', async () => {
    await three.stop();
    const file = `${three.dataDir}/ensemble`;
    const text = fs.readFileSync(file, 'utf8');
    fs.writeFileSync(
      file,
      text
        .replace(/^# checksum.*/m, '')
        .replace(/^id=(.)/m, (_, digit) => `id=${digit === '1' ? 2 : 1}`),
    );
    await three.expect('foreign-data', /data of server 3 belongs to another ensemble/);
    await three.restart();
    for (const board of [three, one]) await board.expect('foreign-data', /data of server 3/);
  });

  it('a unit that may not write to dataDir, and one whose server has exited', async () => {
    await three.stop();
    const properties = [
      `ExecStart={ path=/usr/bin/picket ; argv[]=/usr/bin/picket server ${three.file} ; pid=0 }`,
      ...[`User=${UID}`, 'ProtectSystem=strict', 'StateDirectory=picket'],
      ...['ExecMainCode=1', 'ExecMainStatus=29', 'Result=exit-code'],
    ];
    const show = (...more: string[]): void => {
      const script = `#!/bin/sh\necho '${[...properties, ...more].join('\n')}'\n`;
      fs.writeFileSync(`${root}/systemctl`, script, { mode: 0o755 });
    };
    fs.mkdirSync('/run/systemd/system', { recursive: true });
    try {
      show('ReadWritePaths=');
      await three.expect('permissions', /systemd unit does not allow/);
      show(`ReadWritePaths=${three.dir}`);
      await three.expect('not-running', /exited with code 29: .* acknowledged writes/);
    } finally {
      fs.rmdirSync('/run/systemd/system');
    }
  });

  it('the last release on one board', async () => {
    const main = `${root}/repo/${path.relative(REPO_DIR, buildReleased(LAST_RELEASE).main)}`;
    await three.stop();
    three.server = three.spawn(...AS_USER, `${root}/node`, main, 'server', three.file);
    for (const board of [three, one])
      await board.expect('versions-differ', new RegExp(`${LAST_RELEASE.version} on server 3`));
  });

  it('a broker that is down', async () => {
    await restartAll(() => ['picket.mqtt.url=mqtt://board1:1883']);
    await two.expect('mqtt', /broker at board1:1883 refuses/);
  });
});
