/** The commands, on three servers without a plain port that require certificates and SASL. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { loadConfigFile } from '../../../node/common/config/load-config.ts';
import { createEnsembleProbe } from '../../../node/tools/cli/spare/ensemble-probe.ts';
import { EmbeddedBroker } from '../../../node/tools/cli/up/broker.ts';
import { awaitAdminPort, withLogin } from '../../helpers/admin/admin-port.ts';
import { WEB_UI_CONFIG, WebUiClient } from '../../helpers/admin/web-ui.ts';
import { startPicket } from '../../helpers/commands/run-picket.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitLeader, hostPort } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, REPO_DIR, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { NOT_YET_VALID } from '../../helpers/tls/certificates.ts';
import { BOB, createSecureSetup, type SecureSetup } from '../../helpers/tls/secure-clients.ts';

const WAIT_MS = 60_000;

type Env = Readonly<Record<string, string>>;

describe('an ensemble without a plain port', () => {
  let setup: SecureSetup;
  let broker: EmbeddedBroker;
  let ensemble: PicketEnsemble;
  /** Options, as words separated by spaces. */
  let [server, tls, login] = ['', '', ''];

  const configOf = (sid: number): string => path.join(ensemble.server(sid).dir, 'zoo.cfg');
  /** Starts `picket`, or one of ZooKeeper's scripts. */
  function start(line: string, env: Env = {}): Program {
    const [name = '', ...args] = line.split(' ');
    if (!name.endsWith('.sh')) return startPicket([name, ...args], { env });
    const options = { env: { ...env, PICKET_NODE: process.execPath } };
    return new Program('bash', [path.join(REPO_DIR, 'deploy/bin', name), ...args], options);
  }
  async function check(line: string, code: number, expected: RegExp, env?: Env): Promise<string> {
    const program = start(line, env);
    program.closeInput();
    assert.equal((await program.exited).code, code, `${line}\n${program.output}`);
    assert.match(program.output, expected);
    return program.output;
  }

  before(async () => {
    setup = await createSecureSetup();
    const { certificates, jaasFile, lines, dial } = setup;
    const [brokerPort = 0] = await claimPorts(1);
    broker = await EmbeddedBroker.start(brokerPort);
    const config = [...STABLE_LEADER, ...lines, `picket.sasl.jaasFile=${jaasFile}`];
    config.push(`picket.mqtt.url=mqtt://127.0.0.1:${brokerPort}`, 'maxSessionTimeout=60000');
    const linesOf = (sid: number) => [...WEB_UI_CONFIG, `enforceQuota=${sid !== 3}`];
    ensemble = await PicketEnsemble.start(3, { config, configOf: linesOf, secureDial: dial });
    server = `--server ${ensemble.connectString}`;
    tls = `--ca-file ${certificates.boardCa.file} --cert-file ${certificates.client.file}`;
    login = `--sasl-file ${setup.write('bob', `${BOB.user}:${BOB.password}\r\n`)}`;
  });
  after(() => Promise.all([ensemble.stop(), broker.stop()]));

  it('runs the commands for scripts with options, properties or the environment', async (t) => {
    const { certificates, jaasFile } = setup;
    const options = `${server} ${tls} ${login}`;
    const PICKET_CLIENT_CONFIG = certificates.clientProperties(certificates.client, [
      `picket.sasl.jaasFile=${jaasFile}`,
    ]);
    await check(`set ${options} /a one`, 0, /^$/);
    const watch = start(`watch ${server} /a`, { PICKET_CLIENT_CONFIG });
    t.after(() => watch.stop());
    await watch.waitFor(/one/);
    await check(`set --config ${configOf(2)} /a two`, 0, /^$/);
    await watch.waitFor(/two/);
    await check(`lock ${options} /lock -- echo held`, 0, /^held\n$/);
    await check(`rm ${server} --client-config ${PICKET_CLIENT_CONFIG} -r /a`, 0, /^$/);
  });

  it("compares the servers' settings for the web UI", async () => {
    const asBob = withLogin(`${BOB.user}:${BOB.password}`);
    const webUi = new WebUiClient(await awaitAdminPort(ensemble, 1), asBob);
    await until('the finding', 30_000, async () =>
      /enforceQuota is false on server 3/.test(JSON.stringify(await webUi.get('boards'))),
    );
  });

  it('ends with one line and an exit code when TLS or the login fails', async () => {
    const wrong = `--sasl-file ${setup.write('wrong', 'bob:hunter2')}`;
    const trust = `--ca-file ${setup.certificates.boardCa.file}`;
    for (const [line, code, expected] of [
      [`get ${server} /`, 41, /^picket get: TlsFailed: .* expects TLS.*\n$/],
      [`cli ${server} ${tls} ${wrong} ls /`, 1, /rejected the SASL login of "bob"/],
      [`cli ${server} --tls ls /`, 1, /not trusted here; add that CA to --ca-file/],
      [`status ${server}`, 32, /^picket status: .* expects TLS.*\n$/],
      [`spare 1 ${server} ${trust}`, 32, /^picket spare: .*certificate; set --cert-file\n$/],
      [`bench ${server} ${tls} ${wrong}`, 1, /skipping .* rejected the SASL login/],
    ] as const) {
      assert.doesNotMatch(await check(line, code, expected), /hunter2/);
    }
  });

  for (const [command, code] of [
    ['get /', 41],
    ['members remove 3', 41],
    ['cli ls /', 1],
    ['bench', 1],
  ] as const) {
    it(`names SASL when ${command} has only a digest login`, async () => {
      const options = `${server} ${tls} --login-file ${setup.write('digest', 'carol:secret')}`;
      const line = command.replace(/^(members )?\w+/, `$& ${options}`);
      const output = await check(line, code, /requires a login, usually with SASL \(--sasl-file/);
      assert.doesNotMatch(output, /--login-file/);
    });
  }

  it('keeps trying in elect, where a clock may not be set yet', async (t) => {
    const { certificates } = setup;
    const { file } = await certificates.clientCa.client('early', { validity: NOT_YET_VALID });
    const env = { PICKET_CA_FILE: certificates.boardCa.file, PICKET_CERT_FILE: file };
    const elect = start(`elect ${server} ${login} /chief -- true`, env);
    t.after(() => elect.stop());
    await elect.waitFor(/still trying: .*CN=early, which is not valid before .* set the clock/);
    assert.equal((await elect.stop('SIGTERM')).code, 143);
  });

  it('adds a digest login to the SASL login', async () => {
    const digest = `--login-file ${setup.write('digest', 'carol:secret')}`;
    await check(
      `cli ${server} ${tls} ${login} ${digest} whoami`,
      0,
      /^(?=.*digest: carol)(?=.*sasl: bob)/s,
    );
  });

  it("takes ZooKeeper's settings in zkCli.sh and zkServer.sh", async () => {
    const { certificates, jaasFile } = setup;
    const properties = fs.readFileSync(certificates.clientProperties(), 'utf8').trim().split('\n');
    const jaas = `-Djava.security.auth.login.config=${jaasFile}`;
    const CLIENT_JVMFLAGS = ['-Xmx256m', jaas, ...properties.map((it) => `-D${it}`)].join('\n  ');
    const cli = `zkCli.sh -server ${ensemble.connectString}`;
    await check(`${cli} whoami`, 0, /^(?=.*x509: CN=client)(?=.*sasl: board)/s, {
      CLIENT_JVMFLAGS,
    });
    const file = `-client-configuration ${certificates.clientProperties()}`;
    const ZOOCFGDIR = path.dirname(setup.write('java.env', `JVMFLAGS="$JVMFLAGS ${jaas}"\n`));
    await check(`${cli} ${file} room`, 0, /^znodes: /m, { ZOOCFGDIR });
    await check(
      `zkServer.sh status ${configOf(1)}`,
      0,
      /Client SSL: true\.\nMode: (leader|follower)\n$/,
    );
  });

  it('runs bench, mqtt and 4lw', async () => {
    const load = '--duration 1 --connections 3 --rate 50 watch';
    await check(`bench ${server} ${tls} ${login} ${load}`, 0, /^watch +[1-9]/m);
    await check(`mqtt status ${configOf(3)}`, 0, /belongs? to (this|any) ensemble/);
    await check(`4lw mntr --config ${configOf(1)}`, 0, /^zk_server_state\t/m);
  });

  it('runs the lab', async () => {
    const scenario = setup.write(
      'scenario.yaml',
      'steps: [wait 300ms]\nmust hold: [no acknowledged write is lost]',
    );
    await check(`rm -rf ${server} ${tls} ${login} /lock`, 0, /^$/);
    const boards = `--boards real --addresses ${ensemble.connectString}`;
    const lab = `lab run ${scenario} ${boards} --reports ${setup.certificates.directory}`;
    await check(`${lab} ${tls}`, 2, /requires a login, usually with SASL \(--sasl-file/);
    await check(`${lab} ${tls} ${login}`, 0, /^held +No acknowledged write is lost/m);
  });

  it('finds the secure ports of the other boards, also without a leader', async () => {
    const leader = await awaitLeader(ensemble);
    const [follower = 0, other = 0] = [1, 2, 3].filter((sid) => sid !== leader);
    const probe = createEnsembleProbe(loadConfigFile(configOf(follower)).config);
    await check(`status --config ${configOf(follower)}`, 0, /^Healthy/);
    await check(`spare ${other} --server ${hostPort(ensemble.server(follower))} ${tls}`, 0, /^Yes/);
    assert.deepEqual(await probe.probe(other), { isResponding: true, isOnline: true, offline: [] });

    await ensemble.kill(other);
    await until('the outage', WAIT_MS, async () => (await probe.probe(other)).isOnline === false);
    assert.equal((await probe.probe(other)).isResponding, false);
    assert.match((await probe.checkSpare(leader)).text, /^No\. (?!No server)/);

    // Only a direct query tells that a server is offline while there is no leader.
    await ensemble.kill(leader);
    await until(
      'the lost quorum',
      WAIT_MS,
      async () => (await ensemble.mode(follower)) === undefined,
    );
    const { boards } = JSON.parse(
      await check(`status --config ${configOf(follower)} --json`, 31, /./),
    );
    assert.deepEqual(
      boards.map(({ role }: { role: string }) => role),
      [1, 2, 3].map((sid) => (sid === follower ? 'looking' : 'offline')),
    );
  });
});
