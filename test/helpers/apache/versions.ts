/**
 * The versions of ZooKeeper and its clients that the tests use. By default these are the pinned
 * releases below; PICKET_ZOOKEEPER=3.8 selects Debian's ZooKeeper, Curator and kazoo instead.
 */
import { JARS } from '../../../node/tools/lab/boards/local/apache-server.ts';
import { mavenDownload, pipDownload } from './downloads.ts';

const ZOOKEEPER_VERSION = '3.9.6';
const CURATOR_VERSION = '5.9.0';
/** 3.9 is the last Kafka that supports ZooKeeper. */
const KAFKA_VERSION = '3.9.2';
const KAZOO_VERSION = '2.11.0';

const { PICKET_ZOOKEEPER = '3.9' } = process.env;
if (PICKET_ZOOKEEPER !== '3.8' && PICKET_ZOOKEEPER !== '3.9') {
  throw new Error(`PICKET_ZOOKEEPER is ${JSON.stringify(PICKET_ZOOKEEPER)}: set it to 3.8 or 3.9`);
}

export const ZOOKEEPER_LINE: '3.8' | '3.9' = PICKET_ZOOKEEPER;
export const isZooKeeper39 = ZOOKEEPER_LINE === '3.9';

/** Debian's Python finds Debian's modules; the `python3` in PATH may not. */
export const PYTHON = '/usr/bin/python3';

/** The libraries of the binary distribution, except that reload4j replaces Logback. */
export const ZOOKEEPER = mavenDownload(`zookeeper-${ZOOKEEPER_VERSION}`, [
  `org.apache.zookeeper:zookeeper:${ZOOKEEPER_VERSION}`,
  'com.fasterxml.jackson.core:jackson-databind:2.22.2',
  'commons-cli:commons-cli:1.5.0',
  'io.dropwizard.metrics:metrics-core:4.1.12.1',
  'org.eclipse.jetty:jetty-servlet:9.4.58.v20250814',
  'org.slf4j:slf4j-reload4j:2.0.13',
  'org.xerial.snappy:snappy-java:1.1.10.5',
]);

export const CURATOR = mavenDownload(`curator-${CURATOR_VERSION}`, [
  `org.apache.zookeeper:zookeeper:${ZOOKEEPER_VERSION}`,
  `org.apache.curator:curator-x-discovery:${CURATOR_VERSION}`,
  'org.slf4j:slf4j-reload4j:2.0.13',
]);

export const KAFKA = mavenDownload(`kafka-${KAFKA_VERSION}`, [
  `org.apache.kafka:kafka_2.13:${KAFKA_VERSION}`,
  'org.slf4j:slf4j-reload4j:1.7.36',
]);

export const KAZOO = pipDownload(`kazoo-${KAZOO_VERSION}`, PYTHON, [`kazoo==${KAZOO_VERSION}`]);

export const ZOOKEEPER_JARS: readonly string[] = isZooKeeper39 ? [ZOOKEEPER.classPath] : JARS;

/** The environment in which PYTHON imports the selected kazoo. */
export const KAZOO_ENV: Readonly<Record<string, string>> = isZooKeeper39
  ? { PYTHONPATH: KAZOO.dir }
  : {};
