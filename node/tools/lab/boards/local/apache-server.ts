/** Runs the Apache ZooKeeper server from the Debian package `zookeeper`. */
import fs from 'node:fs';
import path from 'node:path';
import { type Command, isInstalled } from '../commands.ts';

export const JARS = [
  ...['zookeeper', 'zookeeper-jute', 'slf4j-api', 'slf4j-log4j12', 'log4j-1.2', 'commons-cli'],
  ...['commons-io', 'netty-handler', 'netty-transport', 'netty-transport-native-epoll'],
  ...['netty-transport-native-unix-common', 'netty-common', 'netty-buffer', 'netty-codec'],
  ...['netty-resolver', 'metrics-core', 'snappy-java', 'jackson-core', 'jackson-databind'],
  'jackson-annotations',
].map((jar) => `/usr/share/java/${jar}.jar`);

export const SMALL_JVM = [
  '-Xmx160m',
  '-XX:+UseSerialGC',
  '-XX:TieredStopAtLevel=1',
  '-Xshare:auto',
];

export function apacheUnavailableReason(): string | undefined {
  const jar = JARS.find((file) => !fs.existsSync(file));
  if (jar !== undefined) {
    return `Apache ZooKeeper is not installed (no ${jar}): apt-get install zookeeper`;
  }
  if (isInstalled('java')) return undefined;
  return 'java is not in the PATH: apt-get install default-jre-headless';
}

/** The server logs to stderr. */
export function apacheCommand(configFile: string): Command {
  const jars = JARS.map((jar) => jar.replace('slf4j-log4j12', 'slf4j-simple'));
  return [
    'java',
    ...SMALL_JVM,
    // A killed JVM would leave its performance data file in /tmp.
    '-XX:-UsePerfData',
    // In KiB. Two log files of the default 64 MiB would fill half of a virtual SD card.
    '-Dzookeeper.preAllocSize=1024',
    ...['-Djava.net.preferIPv4Stack=true', '-Dzookeeper.jmx.log4j.disable=true'],
    ...['-cp', jars.join(path.delimiter), 'org.apache.zookeeper.server.quorum.QuorumPeerMain'],
    configFile,
  ];
}
