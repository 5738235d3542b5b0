/** The `picket.power.N` lines, which assign a power switch to each board. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type LoadedConfig, loadConfig } from '../../../../node/common/config/load-config.ts';

const HEAD = 'tickTime=2000\ndataDir=/d\nclientPort=2181\ninitLimit=10\nsyncLimit=5\n';
const SERVERS = [1, 2, 3, 4, 5].map((sid) => `server.${sid}=h${sid}:2888:3888\n`).join('');
const FILES = new Map([
  ['/d/myid', '1'],
  ['/etc/picket/plug', 'secret'],
]);

function load(...lines: string[]): LoadedConfig {
  const readText = (file: string): string | undefined => FILES.get(file);
  const text = `${HEAD}${SERVERS}${lines.join('\n')}`;
  return loadConfig(text, { file: 'zoo.cfg', readText, hostNames: [] });
}

describe('picket.power.N', () => {
  it('assigns a device to each board', () => {
    const { config, warnings } = load(
      'picket.supervisor.port=/dev/serial0',
      'picket.power.1=supervisor,board=2',
      'picket.power.2=lcus, port=/dev/serial/by-id/usb-1a86, relay=1, contact=nc',
      'picket.power.3=numato,port=/dev/serial/by-id/usb-num,relay=A,contact=no',
      'picket.power.4=Devantech,port=/dev/serial/by-id/usb-dev,relay=8,contact=nc',
    );
    assert.deepEqual(warnings, []);
    assert.equal(config.supervisorPort, '/dev/serial0');
    const port = '/dev/serial/by-id/usb';
    assert.deepEqual(Object.fromEntries(config.power), {
      1: { driver: 'supervisor', board: 2 },
      2: { driver: 'lcus', port: `${port}-1a86`, relay: 1, contact: 'nc' },
      3: { driver: 'numato', port: `${port}-num`, relay: 'A', contact: 'no' },
      4: { driver: 'devantech', port: `${port}-dev`, relay: 8, contact: 'nc' },
    });
  });

  it("uses the MQTT bridge's broker by default", () => {
    const { config, warnings } = load(
      'picket.mqtt.url=mqtt://pi1:1883',
      'picket.mqtt.username=picket',
      'picket.mqtt.passwordFile=/etc/picket/plug',
      'picket.power.1=tasmota,topic=plug4',
      'picket.power.2=shelly,topic=house/plug,broker=mqtt://other/',
      'picket.power.3=shelly,url=http://10.0.0.15,relay=1,passwordFile=/etc/picket/plug',
      'picket.power.4=shelly,url=http://10.0.0.16/,generation=1,contact=nc',
    );
    assert.deepEqual(warnings, []);
    const file = '/etc/picket/plug';
    const none = { username: undefined, passwordFile: undefined, topic: undefined };
    const bridge = { url: 'mqtt://pi1:1883', username: 'picket', passwordFile: file };
    const shelly = { driver: 'shelly', relay: 0, contact: 'no', generation: 2 };
    assert.deepEqual(Object.fromEntries(config.power), {
      1: { driver: 'tasmota', access: { ...bridge, topic: 'plug4' }, relay: 1, contact: 'no' },
      2: { ...shelly, access: { ...none, url: 'mqtt://other', topic: 'house/plug' } },
      3: { ...shelly, relay: 1, access: { ...none, url: 'http://10.0.0.15', passwordFile: file } },
      4: { ...shelly, contact: 'nc', generation: 1, access: { ...none, url: 'http://10.0.0.16' } },
    });
  });

  it('is unset by default', () => {
    const { config } = load();
    assert.equal(config.power.size, 0);
    assert.equal(config.supervisorPort, undefined);
  });

  const usb = 'port=/dev/serial/by-id/x';
  for (const [line, message] of [
    ['picket.supervisor.port=serial0', /must be the path of a serial port, like \/dev\/serial0/],
    ['picket.power.9=lcus', /there is no line server\.9; specify an existing server/],
    ['picket.power.x=lcus', /number after picket\.power\. must be from 0 to 254/],
    ['picket.power.1=plug', /must start with a supported device: supervisor, lcus, numato/],
    ['picket.power.1=supervisor,board=2', /needs picket\.supervisor\.port, like picket/],
    ['picket.power.1=supervisor,board=7', /board=… to a number from 1 to 6/],
    ['picket.power.1=supervisor,port=2', /supervisor has no option port; its options are board$/],
    ['picket.power.1=lcus,relay=1,contact=nc', /must set port=…, like port=\/dev\/serial\/by-id/],
    ['picket.power.1=lcus,port=ttyUSB0,relay=1,contact=nc', /port must be a path like/],
    [`picket.power.1=lcus,${usb},contact=nc`, /must set relay=… to a number from 1 to 8/],
    [
      `picket.power.1=lcus,${usb},relay=1`,
      /must set contact=nc if the board is wired to the normally closed/,
    ],
    [`picket.power.1=lcus,${usb},relay=1,contact=on`, /must set contact=nc if/],
    [`picket.power.1=lcus,${usb},relay=1,relay=2`, /sets relay twice/],
    [`picket.power.1=lcus,${usb},relay`, /"relay" is not name=value/],
    [`picket.power.1=numato,${usb},relay=a,contact=nc`, /own relay name, like 0, A or/],
    [
      `picket.power.1=numato,${usb},relay=64,contact=nc`,
      /like 0, A or \(with 64 relays\) 07 to 63/,
    ],
    [`picket.power.1=lcus,${usb},relay=9,contact=nc`, /to a number from 1 to 8/],
    ['picket.power.1=shelly,url=http://b,generation=7', /generation=… to a number from 1 to 4/],
    ['picket.power.1=tasmota', /must set either topic=… \(over MQTT\) or url=http/],
    ['picket.power.1=tasmota,topic=a,url=http://b', /must set either topic=/],
    ['picket.power.1=tasmota,topic=plug4', /needs picket\.mqtt\.url, or broker=mqtt:/],
    ['picket.power.1=tasmota,topic=a/#,broker=mqtt://b', /topic must not contain \+ or #/],
    ['picket.power.1=tasmota,topic=tasmotas,broker=mqtt://b', /switches all devices/],
    ['picket.power.1=shelly,url=10.0.0.15', /url must be like http:\/\/10\.0\.0\.15/],
    ['picket.power.1=shelly,url=http://b,broker=mqtt://c', /broker applies only to topic=/],
    [
      'picket.power.1=shelly,url=http://b,passwordFile=/none',
      /\/none does not exist; its first line must contain/,
    ],
    ['picket.power.1=shelly,topic=a,broker=mqtt://b,generation=1', /needs url=…: over MQTT/],
  ] as const) {
    it(`is rejected with the reason: ${line}`, () => {
      assert.throws(() => load(line), message);
    });
  }

  it('rejects separate credentials without a separate broker', () => {
    const bridge = 'picket.mqtt.url=mqtt://pi1:1883';
    const line = 'picket.power.1=tasmota,topic=plug4,username=me';
    assert.throws(() => load(bridge, line), /uses the credentials of picket\.mqtt; to use other/);
  });

  it('rejects a password without printing it', () => {
    for (const line of [
      'picket.power.1=tasmota,url=http://b,password=sesame',
      'picket.power.1=tasmota,url=http://admin:sesame@b',
    ]) {
      assert.throws(
        () => load(line),
        ({ message }: Error) =>
          /must not contain a password/.test(message) && !/sesame/.test(message),
      );
    }
  });

  it('rejects one switch for two boards', () => {
    const line = `lcus,${usb},relay=1,contact=nc`;
    const loadBoth = () => load(`picket.power.1=${line}`, `picket.power.2=${line}`);
    assert.throws(
      loadBoth,
      /picket\.power\.2=.*: is the same switch as picket\.power\.1; each board/,
    );
  });

  it('warns about a port name that can change after a reboot', () => {
    const { warnings } = load('picket.power.1=lcus,port=/dev/ttyUSB0,relay=1,contact=nc');
    assert.match(
      warnings[0] ?? '',
      /\/dev\/ttyUSB0 may refer to a different device after a reboot; use/,
    );
  });
});
