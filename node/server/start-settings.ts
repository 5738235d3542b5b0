/** Rereads zoo.cfg and the cluster key as the next start would, for the scrubber. */
import fs from 'node:fs';
import { readClusterKey } from '../config/cluster-key.ts';
import { ConfigError } from '../config/config-error.ts';
import { readConfig, readConfigText } from '../config/load-config.ts';
import { SecretFileError } from '../config/secret-file.ts';
import type { StartSettings } from '../replica/scrub/scrubber.ts';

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
