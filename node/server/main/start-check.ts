/** Tries the settings and the data as the next start would, for the scrubber. */
import fs from 'node:fs';
import { Worker } from 'node:worker_threads';
import { readClusterKey } from '../../common/config/cluster-key.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { readConfig, readConfigText } from '../../common/config/load-config.ts';
import { SecretFileError } from '../../common/config/secret-file.ts';
import { packagePath } from '../../common/system/package-path.ts';
import type { DryRun, StartVerdict } from '../../storage/replica/scrub/dry-run.ts';
import type { StartSettings } from '../../storage/replica/scrub/scrubber.ts';

/** A worker that fails, as after an upgrade has replaced its file, proves no start. */
export const dryRunInWorker: DryRun = (files, done) => {
  const program = packagePath('dist/node/replica/scrub/dry-run-worker.js');
  const worker = new Worker(program, { workerData: files, execArgv: [] });
  let verdict: StartVerdict = 'damaged';
  worker.once('message', (message: StartVerdict) => {
    verdict = message;
  });
  worker.once('error', () => undefined);
  worker.once('exit', () => done(verdict));
  worker.unref();
};

/** Undefined if `file` cannot be read twice, such as a pipe. */
export function startSettingsOf(file: string): (() => StartSettings) | undefined {
  if (fs.statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return undefined;
  return () => {
    let isRepairEnabled = false;
    try {
      const { config, findings } = readConfig(readConfigText(file), { file });
      isRepairEnabled = config.repair.isEnabled;
      readClusterKey(config);
      return { isRepairEnabled, isValid: findings.problems.length === 0 };
    } catch (error) {
      if (!(error instanceof ConfigError || error instanceof SecretFileError)) throw error;
      return { isRepairEnabled, isValid: false };
    }
  };
}
