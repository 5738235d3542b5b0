/** Every command that contacts servers, with one and with two unplugged boards, and without DNS. */
import { test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import { dropIncoming, skipWithoutHomeNetwork as skip } from '../../helpers/net/home-network.ts';
import { ALL_NAMES, formHomeEnsemble } from './home-ensemble.ts';

const { impaired, notAsked, notRecovered, rejected } = ExitCode;

test('commands work around unplugged boards', { skip }, async (t) => {
  const mqtt = ['picket.mqtt.url=mqtt://board4.local', 'picket.mqtt.public=true'];
  const { board, unplug } = await formHomeEnsemble(t, ...mqtt);
  const own = board(3);
  const brokerFile = board(4).path('mosquitto.conf');
  await board(4).net.sh(`printf 'listener 1883\nallow_anonymous true\n' >${brokerFile}`);
  const start = (line: string) =>
    own.launch(line.replace('ALL', `--server ${ALL_NAMES}`).replace('FILE', own.file).split(' '));
  const check = (line: string, pattern = /^/, code = 0) =>
    t.test(line, async () => assertExit(await start(line).awaitExit(90_000), code, pattern));

  for (const dead of [1, 2]) {
    await unplug(dead);
    // The broker starts late, so that the bridge has to find it without DNS.
    if (dead === 1) board(4).net.start(['/usr/sbin/mosquitto', '-c', brokerFile]);
    await own.net.awaitOutput(['status'], new RegExp(`^Degraded.*board${dead}.local offline`));
    await check('status ALL', /^Degraded/, impaired);
    await check('status --history ALL', /Fault history of server 5/);
    await check(`spare ${dead} ALL`, /^Yes/);
    await check('4lw srvr --server board5.local', /Mode: /);
    await check('4lw srvr --server board1.local', /cannot resolve board1.local/, notAsked);
    await check('set /a value ALL');
    await check('get /a ALL', /^value/);
    await check('ls / ALL', /^a$/m);
    await check(`cli -server ${ALL_NAMES} get /a`, /^value/m);
    await check('lock /lock ALL -- echo held', /held/);
    for (const line of ['watch /a ALL', 'elect /leader ALL -- echo value']) {
      await t.test(line, async () => {
        const program = start(line);
        await program.waitFor(/value/);
        await program.stop('SIGTERM');
      });
    }
    await check('rm /a ALL');
    await check('bench read --duration 1s ALL', /skipping board1.local.*^read/ms);
    await check('mqtt status FILE', /belongs to this ensemble/);
    await check('mqtt resync FILE', /republished/);
    await check(`backup ${own.path(`${dead}.backup`)} --allow-same-disk --config FILE`);
    await check('check FILE');
    await check(
      'doctor FILE',
      new RegExp(`board${dead}.local.*DNS\\s+server`, 's'),
      ExitCode.problemFound,
    );
    await check('recover FILE', /the ensemble has a leader/, notRecovered);
  }

  await t.test('a board leaves and joins', async () => {
    const login = `--login-file ${own.path('super-login')}`;
    await own.succeeds(`members remove 1 --force ${login} --server ${ALL_NAMES}`);
    await board(5).succeeds('leave --force');
    await board(5).server?.stop();
    await board(5).succeeds((await own.invite()).join);
  });

  await own.server?.stop();
  await own.net.sh('rm /run/avahi-daemon/socket; echo options timeout:1 >>/etc/resolv.conf');
  await dropIncoming(own.net, 'udp sport 5353');
  await check(`restore ${own.path('2.backup')} --yes --config FILE`, /may be running/, rejected);
  await check('members FILE --forget', /may be running/, notRecovered);
  await check('get /a ALL', /cannot resolve|lookup/, ExitCode.unreachable);
  for (const number of [4, 5]) await unplug(number);
  await check('recover FILE --off board2.local,board4.local,board5.local --yes', /Next steps/);
});
