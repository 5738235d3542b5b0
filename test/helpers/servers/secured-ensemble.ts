/** Key files and configuration changes for tests of the protection between servers. */
import fs from 'node:fs';
import path from 'node:path';
import { fourLetter } from '../admin/four-letter.ts';
import { until } from '../system/processes.ts';
import { tempDir } from '../system/temp-dir.ts';
import type { Ensemble } from './ensemble.ts';

let directory: string | undefined;

/** Writes a file that is removed when the process exits, and returns its path. */
export function secretFile(name: string, text = `the cluster key called ${name}\n`): string {
  directory ??= tempDir();
  const file = path.join(directory, name);
  // A server that is starting may be reading it.
  if (!fs.existsSync(file)) fs.writeFileSync(file, text, { mode: 0o600 });
  return file;
}

export function stageLines(stage: string, keyName = 'key'): string[] {
  return [`picket.cluster.keyFile=${secretFile(keyName)}`, `picket.cluster.tls=${stage}`];
}

/** A JAAS file for SASL between servers. `password` is the one that its server logs in with. */
export function jaasFile(password = 'secret'): string {
  const module = 'org.apache.zookeeper.server.auth.DigestLoginModule required';
  const text = `QuorumServer { ${module} user_peer="secret"; };
    QuorumLearner { ${module} username="peer" password="${password}"; };`;
  return secretFile(`${password}.jaas`, text);
}

/** The settings after `step` of ZooKeeper's three rolling restarts. */
export function saslLines(step: number, password?: string): string[] {
  const keys = ['enableSasl', 'learnerRequireSasl', 'serverRequireSasl'];
  const lines = keys.map((key, i) => `quorum.auth.${key}=${i < step}`);
  return [...lines, `picket.sasl.jaasFile=${jaasFile(password)}`];
}

/** Restarts a server with `lines` in its zoo.cfg, in place of any lines with the same keys. */
export async function restartWith(
  ensemble: Ensemble,
  sid: number,
  lines: readonly string[],
  wait = true,
): Promise<void> {
  const keyOf = (line: string): string => line.split('=', 1).join();
  const file = path.join(ensemble.server(sid).dir, 'zoo.cfg');
  const keys = lines.map(keyOf);
  const kept = fs.readFileSync(file, 'utf8').trimEnd().split('\n');
  await ensemble.kill(sid, 'SIGTERM');
  fs.writeFileSync(
    file,
    [...kept.filter((it) => !keys.includes(keyOf(it))), ...lines, ''].join('\n'),
  );
  await ensemble.restart(sid, wait);
}

/** Waits until the reason why a Picket server is not serving matches. */
export async function awaitWaitReason(
  ensemble: Ensemble,
  sid: number,
  pattern: RegExp,
): Promise<void> {
  let reason = '';
  await until(`server ${sid} to wait with ${pattern}`, 30_000, async () => {
    const response = await fourLetter(ensemble.server(sid).clientPort, 'brds');
    reason = JSON.parse(response || '{}').waitsFor ?? '';
    return pattern.test(reason);
  }).catch((error) => {
    throw new Error(`${error}; it waits with "${reason}"\n${ensemble.log(sid)}`);
  });
}

export function countLogLines(ensemble: Ensemble, sid: number, pattern: RegExp): number {
  const lines = ensemble.log(sid, Number.MAX_SAFE_INTEGER).split('\n');
  return lines.filter((line) => pattern.test(line)).length;
}
