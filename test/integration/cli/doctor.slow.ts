/**
 * `picket doctor` against real servers on loopback. doctor.long.ts has the faults that
 * need separate boards: firewalls, names, clocks, users and disks.
 */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import dgram from 'node:dgram';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { encodeHistory } from '../../../node/server/admin/events/event-format.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { HISTORY_FILE_NAME } from '../../../node/storage/log/layout.ts';
import type { DoctorReport } from '../../../node/tools/cli/doctor/examination.ts';
import { awaitAdminPort } from '../../helpers/admin/admin-port.ts';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import {
  ANAS_PASSWORD,
  connectAsAna,
  WEB_UI_CONFIG,
  WebUiClient,
} from '../../helpers/admin/web-ui.ts';
import { BoardPrograms } from '../../helpers/boards/board-programs.ts';
import { MountedBoard, mountedBoardsSkipReason } from '../../helpers/boards/mounted-board.ts';
import {
  awaitFirstFinding,
  doctorReport,
  runDoctor,
} from '../../helpers/commands/doctor-command.ts';
import { statusJson } from '../../helpers/commands/status-command.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { RawServer } from '../../helpers/net/raw-sockets.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { restartWith, secretFile, stageLines } from '../../helpers/servers/secured-ensemble.ts';
import { ServerHome } from '../../helpers/servers/server-home.ts';
import { eventually, until } from '../../helpers/system/processes.ts';

const SIDS = [1, 2, 3];

describe('picket doctor on an ensemble', () => {
  let ensemble: PicketEnsemble;
  const on = (sid: number) => ({ file: path.join(ensemble.server(sid).dir, 'zoo.cfg') });

  before(async () => {
    const config = [...STABLE_LEADER, ...WEB_UI_CONFIG, 'picket.trial=true', 'syncLimit=120'];
    // Server 1 has unguarded ports, and the others look for a TLS handshake first.
    const configOf = (sid: number): string[] => stageLines(sid === 1 ? 'off' : 'accept');
    ensemble = await PicketEnsemble.start(3, { config, configOf });
    for (const { clientPort } of ensemble.servers) {
      await until('all servers to be online', 30_000, async () => {
        return (await statusJson(clientPort)).state === 'well';
      });
    }
  });
  after(() => ensemble.stop());

  it('finds no error, and leaves no election, refusal, fault or file behind', async () => {
    const readTraces = () =>
      Promise.all(
        SIDS.map(async (sid) => {
          const ui = new WebUiClient(await awaitAdminPort(ensemble, sid));
          const { events, refusals } = await ui.get('events');
          const kinds: string[] = events.map(({ kind }: { kind: string }) => kind);
          const journal = path.join(ensemble.server(sid).dir, 'data/journal');
          return {
            refusals,
            events: kinds.filter((kind) => kind === 'fault' || kind === 'election'),
            log: ensemble.log(sid, 10_000).match(/refused an? |closed the link|not serving/g),
            hiddenFiles: fs.readdirSync(journal).filter((name) => name.startsWith('.')),
          };
        }),
      );
    const traces = await readTraces();
    for (const sid of [1, 2]) {
      const report = await until('a complete report', 30_000, async () => {
        const it = await doctorReport(on(sid));
        return it.servers.every(({ software }) => software !== null) && 'count' in it.flush && it;
      });
      assert.deepEqual(
        report.findings.filter((it) =>
          it.severity === 'error' ? it.code !== 'slow-disk' : it.code === 'settings-differ',
        ),
        [],
      );
      const roles = report.servers.map(({ role }) => role).sort();
      assert.deepEqual(roles, ['following', 'following', 'leading']);
    }
    assert.deepEqual(await readTraces(), traces);
  });

  it('keeps planted passwords, session ids and znode paths out of the bundle', async () => {
    const client = await connectAsAna(ensemble);
    await client.create('/planted-znode', 'planted-data', { flags: CreateMode.ephemeral });
    await client.exists('/planted-znode', true);
    const { dir } = ensemble.server(1);
    const session = client.sessionId;
    const original = fs.readFileSync(on(1).file, 'utf8');
    const lines = [
      'ssl.keyStore.password=planted-store',
      'ssl.trustStore.password=123456789',
      `picket.mqtt.url=mqtt://user:planted-url@127.0.0.1:${await claimPorts(1)}`,
      `picket.mqtt.passwordFile=${secretFile('broker', 'planted-broker')}`,
      'picket.mqtt.include=/planted-znode',
      'picket.mqtt.exclude=planted-relative',
      'cnxTimeout=5000 # planted-comment',
      '# planted-remark',
      'planted-line',
      'admin.planted-key=1',
    ];
    fs.writeFileSync(on(1).file, original + lines.join('\n'));
    const event = { timeMs: 1, type: 'stopped', text: `0x${session.toString(16)} lost /planted` };
    fs.appendFileSync(path.join(dir, 'data', HISTORY_FILE_NAME), `${JSON.stringify(event)}\n`);
    const env = { PLANTED: 'planted-variable' };
    const archive = path.join(dir, 'report.tar.gz');
    try {
      const { output } = await runDoctor({ ...on(1), args: ['--bundle', archive], env });
      assert.match(output, /planted-line/);
    } finally {
      fs.writeFileSync(on(1).file, original);
      await client.close();
    }
    const contents = execFileSync('tar', ['-xzOf', archive], { encoding: 'utf8' });
    const superDigest = /superDigest=super:(.*)/.exec(original)?.[1] ?? '';
    const secrets = ['planted', '123456789', 'the cluster key called', ANAS_PASSWORD, superDigest];
    for (const secret of [...secrets, '/ana', session.toString(16), String(session)]) {
      assert.ok(!contents.includes(secret), `${secret} in\n${contents}`);
    }
    for (const kept of [/^tickTime=500$/m, /^server\.3=127/m, /"ensembleId"/, /\.seg$/m, /^zk_/m]) {
      assert.match(contents, kept);
    }
    assert.equal(fs.statSync(archive).mode & 0o777, 0o600);
    const again = await runDoctor({ ...on(1), args: ['--bundle', archive] });
    assert.deepEqual([again.code, /exists/.test(again.output)], [ExitCode.invalidInvocation, true]);
  });

  describe('with servers that are set up differently', () => {
    let findings: DoctorReport['findings'];
    const textOf = (code: string): string =>
      findings.flatMap((it) => (it.code === code ? it.text : [])).join('\n');

    before(async () => {
      const jaasLine = (name: string, users: string): string => {
        const module = 'org.apache.zookeeper.server.auth.DigestLoginModule required';
        return `picket.sasl.jaasFile=${secretFile(name, `Server { ${module} ${users}; };`)}`;
      };
      const { dir } = ensemble.server(2);
      const backupSeconds = Math.floor(Date.now() / 1000) - 115 * 86_400;
      fs.writeFileSync(path.join(dir, 'data/last-backup'), `${backupSeconds}\n`);
      const required = 'sessionRequireClientSASLAuth=true';
      await restartWith(ensemble, 1, [required, jaasLine('1', 'user_a="planted" user_b="b"')]);
      await restartWith(ensemble, 2, [required, jaasLine('2', 'user_b="b" user_a="planted"')]);
      await restartWith(ensemble, 3, [jaasLine('3', 'user_a="other" user_b="b"'), 'skipACL=yes']);
      // The servers use the loopback interface, which this `iw` presents as Wi-Fi.
      const iw = '#!/bin/sh\n[ "$*" = "dev lo get power_save" ] && echo "Power save: on"';
      fs.writeFileSync(path.join(dir, 'iw'), iw, { mode: 0o755 });
      const { PATH } = process.env;
      findings = await until('a complete report', 30_000, async () => {
        const report = await doctorReport({ ...on(1), env: { PATH: `${dir}:${PATH}` } });
        const isComplete = report.servers.every((it) => it.software && it.role !== 'looking');
        return isComplete && report.findings;
      });
    });

    it('compares access settings and passwords, and reveals none', async () => {
      const text = textOf('settings-differ');
      assert.match(text, /enforce.auth.schemes is not set on server 3, but sasl on servers 1 and/);
      assert.match(text, /skipACL is yes on server 3/);
      assert.match(text, /jaasFile .* on server 3, but variant A on servers 1 and 2/);
      assert.doesNotMatch(text, /superDigest/);
      assert.doesNotMatch(await fourLetter(ensemble.server(1).clientPort, 'brds'), /planted/);
    });

    it("reports the age of another board's backup", () => {
      assert.match(textOf('backup'), /server 2, is 115 days old/);
    });

    it('reports Wi-Fi power saving', { skip: process.platform !== 'linux' }, () => {
      assert.match(textOf('wifi-power-save'), /power saving is on for lo/);
    });
  });

  it('names a TLS stage before the failed handshakes and the missing leader', async () => {
    await restartWith(ensemble, 3, stageLines('require', 'other'), false);
    await awaitFirstFinding(on(3), 'protection-differs', /require on server 3/);
  });

  it('reveals nothing of the key in the settings and refusals of brds', async () => {
    const text = await until('a refusal', 30_000, async () => {
      const it = await fourLetter(ensemble.server(3).clientPort, 'brds');
      return it.includes('"refusals"') && it;
    });
    const { settings, refusals } = JSON.parse(text);
    const values = Object.entries(settings).filter(([key]) => !key.startsWith('server.'));
    for (const [key, value] of values) {
      assert.match(`${value}`, /^(\d{1,8}|true|false|yes|(not )?set|off|open|require|sha1)$/, key);
    }
    for (const refusal of refusals) assert.match(refusal, /^cannot connect to [\w ,.:;]+$/);
    assert.doesNotMatch(text, /picket-secrets|the cluster key called/);
  });

  it('names the server that has another key', async () => {
    await restartWith(ensemble, 3, stageLines('accept', 'other'));
    const { findings } = await awaitFirstFinding(on(1), 'key-differs', /key of server 3 differs/);
    assert.doesNotMatch(JSON.stringify(findings), /variant/);
  });

  it('names a stopped server, or the duplicate id that keeps it from starting', async () => {
    await ensemble.kill(3, 'SIGTERM');
    await awaitFirstFinding(on(1), 'peer-down', /server 3/);
    await awaitFirstFinding(on(3), 'not-running', /server 3/);
    fs.writeFileSync(path.join(ensemble.server(3).dir, 'data/myid'), '2');
    await awaitFirstFinding(on(3), 'duplicate-id', /myid is 2/);
  });

  it('includes in the bundle a last stop that the server could not record', async () => {
    await ensemble.kill(2, 'SIGKILL');
    const { dir } = ensemble.server(2);
    // The server may not have written its history yet.
    const start = { timeMs: 1, kind: 'recovery', count: 1, type: 'started', sid: 2 } as const;
    const history = encodeHistory(2, [{ ...start, text: 'This server started' }]);
    fs.writeFileSync(path.join(dir, 'data', HISTORY_FILE_NAME), history);
    const archive = path.join(dir, 'report.tar.gz');
    await runDoctor({ ...on(2), args: ['--bundle', archive] });
    const args = ['-xzOf', archive, 'picket-doctor/history.txt'];
    assert.match(execFileSync('tar', args, { encoding: 'utf8' }), /This server stopped: .*\n$/);
  });
});

describe('picket doctor without a server', () => {
  const home = new ServerHome();
  const file = home.configFile;
  after(() => home.remove());

  it('sends nothing to election and quorum ports, and names the holder of a taken port', async (t) => {
    const peers = await Promise.all([RawServer.listen(), RawServer.listen()]);
    const taken = await RawServer.listen();
    const [quorum, election] = peers.map(({ port }) => port);
    const datagrams: Buffer[] = [];
    const udp = dgram.createSocket('udp4').on('message', (it) => datagrams.push(it));
    t.after(() => Promise.all([...peers, taken, udp].map((it) => it.close())));
    await new Promise<void>((resolve) => udp.bind(election, '127.0.0.1', resolve));
    const [clientPort = 0, ownQuorum] = await claimPorts(2);
    const lines = [`server.1=127.0.0.1:${ownQuorum}:${taken.port}`, 'initLimit=5', 'syncLimit=5'];
    home.configure(clientPort, [
      ...lines,
      `server.2=127.0.0.1:${quorum}:${election}`,
      ...stageLines('require'),
    ]);
    fs.mkdirSync(home.dataDir);
    fs.writeFileSync(path.join(home.dataDir, 'myid'), '1');
    const holder = fs.existsSync('/proc/net/tcp') ? `process ${process.pid}` : 'another process';
    await awaitFirstFinding({ file }, 'port-in-use', new RegExp(`election port .* by ${holder}`));
    for (const { accepted } of peers) {
      await eventually(
        'the probe',
        () => accepted.length > 0 && accepted.every((it) => it.isClosed),
      );
      assert.equal(Buffer.concat(accepted.map((it) => it.received)).length, 0);
    }
    assert.deepEqual(datagrams, []);
    assert.deepEqual(fs.readdirSync(home.dataDir), ['myid']);
  });

  const skip = mountedBoardsSkipReason();
  it('lists the sensor sources of a hot board, and skips the flush test', { skip }, async (t) => {
    const [board, programs] = [new MountedBoard('pi5'), new BoardPrograms()];
    t.after(() => {
      board.remove();
      programs.remove();
    });
    board.setTemperature(86);
    home.configure((await claimPorts(1))[0] ?? 0);
    const { PATH } = process.env;
    const env = { ...board.env, PATH: `${programs.directory}:${PATH}` };
    const text = await until('every sensor to answer in time', 30_000, async () => {
      const { output } = await runDoctor({ file, prefix: board.commandPrefix, env });
      return /vcgencmd get_throttled: throttled=0x0/.test(output) && output;
    });
    assert.match(text, /^Found .*\n\nerror: .*86 °C.*\n {2}remedy: improve the cooling/);
    assert.match(text, /\/sys\/class\/thermal\/thermal_zone0\/temp: 86000\n/);
    assert.match(text, /Flush test: skipped/);
  });

  it('reports a missing zoo.cfg, and rejects an unsuitable name for the bundle', async () => {
    await awaitFirstFinding({ file: `${file}.missing` }, 'config', /cannot be read/);
    const { code, output } = await runDoctor({ file, args: ['--bundle', file] });
    assert.deepEqual([code, /name a \.tar\.gz/.test(output)], [ExitCode.invalidInvocation, true]);
    const lost = await runDoctor({ file, args: ['--bundle', `${file}.missing/report.tgz`] });
    assert.match(lost.output, /^picket doctor: --bundle: cannot write .*ENOENT/);
  });
});
