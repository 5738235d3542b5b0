import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { loadConfig } from '../../../../node/common/config/load-config.ts';

const CLIENT = ['ssl.keyStore.location=/ck', 'ssl.trustStore.location=/ct'];
const QUORUM = ['ssl.quorum.keyStore.location=/qk', 'ssl.quorum.trustStore.location=/qt'];
const PROMETHEUS =
  'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider';

function load(...lines: string[]) {
  const text = ['dataDir=/data', 'clientPort=2181', ...lines].join('\n');
  const { config, warnings } = loadConfig(text, { file: 'zoo.cfg', readText: () => undefined });
  return { ...config, warnings: warnings.join('\n') };
}

describe('the HTTPS keys', () => {
  it('choose the stores of the admin port', () => {
    const describeStores = (...lines: string[]): string => {
      const { tls, clientTrust } = load('admin.forceHttps=true', ...lines).http.admin?.https ?? {};
      const stores = [tls?.keyStore, tls?.trustStore, clientTrust?.trustStore];
      return [...stores.map((store) => store?.location ?? '-'), tls?.clientAuth].join(' ');
    };
    assert.equal(describeStores(...CLIENT), '/ck /ct - want');
    assert.equal(describeStores(...QUORUM, 'admin.needClientAuth=true'), '/qk /qt - need');
    assert.equal(describeStores(...CLIENT, ...QUORUM), '/qk /qt /ct want');
    assert.equal(describeStores(...CLIENT, ...QUORUM.slice(0, 1)), '/qk /ct - want');
    assert.equal(describeStores(...CLIENT.slice(0, 1)), '/ck - - none');
    assert.equal(describeStores(...CLIENT, 'ssl.clientAuth=none'), '/ck /ct - none');
  });

  it('keep the AdminServer on loopback if they cannot be honored', () => {
    const open = ['admin.serverAddress=0.0.0.0', 'picket.page=read'];
    const cases = [
      [['zookeeper.admin.forceHttps=TRUE'], /requires ssl.keyStore.location/],
      [['admin.portUnification=yes', ...CLIENT], /must be true or false/],
      [['admin.needClientAuth=true', ...CLIENT], /requires admin.forceHttps=true/],
      [
        ['admin.needClientAuth=true', 'admin.forceHttps=true', ...CLIENT.slice(0, 1)],
        /ssl.trustStore/,
      ],
      [['admin.forceHttps=true', 'ssl.crl=true', ...CLIENT], /revocation/],
    ] as const;
    for (const [lines, warning] of cases) {
      const { http, warnings } = load(...open, ...lines);
      assert.equal(http.admin?.address, undefined);
      assert.match(warnings, warning);
    }
    assert.equal(load(...open, 'admin.forceHttps=true', ...CLIENT).http.admin?.address, '0.0.0.0');
    assert.equal(load(...open, 'admin.forceHttps=false').http.admin?.address, '0.0.0.0');
  });

  it('replace the default metrics port, and prefer the stores of the metrics', () => {
    const metrics = (...lines: string[]) => load(PROMETHEUS, ...CLIENT, ...lines).metrics;
    const secure = 'metricsProvider.httpsPort=7443';
    assert.equal(metrics(secure)?.port, undefined);
    assert.equal(metrics('metricsProvider.httpsPort=x')?.port, undefined);
    assert.equal(metrics('metricsProvider.httpsPort=-1')?.port, 7000);
    assert.equal(metrics(secure, 'metricsProvider.httpPort=7001')?.port, 7001);
    const { tls } = metrics(secure, 'metricsProvider.ssl.keyStore.location=/mk')?.https ?? {};
    assert.deepEqual(
      [tls?.keyStore?.location, tls?.trustStore, tls?.clientAuth],
      ['/mk', undefined, 'need'],
    );
  });

  it('make x509 a valid scheme', () => {
    assert.deepEqual(load(...CLIENT).logins.providers, []);
    for (const line of ['admin.forceHttps=true', 'picket.isos.securePort=2059']) {
      assert.deepEqual(load(...CLIENT, line).logins.providers, ['x509']);
    }
  });
});

describe('the TLS keys of the MQTT broker', () => {
  const caFile = 'picket.mqtt.caFile=/ca';

  it('are refused for a plain broker', () => {
    assert.throws(() => load('picket.mqtt.url=mqtt://pi1', caFile), /caFile: requires TLS/);
    assert.match(load(caFile).warnings, /caFile: has no effect without picket.mqtt.url/);
  });

  it('apply to the relays at that broker only', () => {
    const caOf = (option: string): string | undefined => {
      const lines = ['server.1=pi1:2888:3888', `picket.power.1=tasmota,topic=plug${option}`];
      const line = load('picket.mqtt.url=mqtts://pi1', caFile, ...lines).power.get(1);
      return line?.driver === 'tasmota' ? line.access.tls?.trustStore?.location : 'no relay';
    };
    assert.equal(caOf(''), '/ca');
    assert.equal(caOf(',broker=mqtts://pi1/,username=plugs'), '/ca');
    assert.equal(caOf(',broker=mqtts://pi2'), undefined);
  });
});
