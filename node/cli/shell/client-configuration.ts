/**
 * Reads the -client-configuration file, which holds properties of ZooKeeper's Java client. This
 * client uses none of them: it warns about each, and rejects a file that requires TLS.
 */

import { parseProperties } from '../../config/properties.ts';
import { readTextFile } from '../../config/text-file.ts';
import { errorMessage } from '../../core/system-error.ts';
import { CliError } from './cli-error.ts';

/** Returns one warning per key. Throws CliError if the file is unreadable or requires TLS. */
export function readClientConfiguration(file: string): string[] {
  const warnings: string[] = [];
  for (const { key, value } of parseProperties(readConfigurationText(file)).entries) {
    if (key === 'zookeeper.client.secure' && value.toLowerCase() === 'true') {
      throw new CliError(`${file}: ${key}=true requires TLS, which this client does not support`);
    }
    warnings.push(`${file}: ${key} has no effect here`);
  }
  return warnings;
}

function readConfigurationText(file: string): string {
  try {
    return readTextFile(file).text;
  } catch (error) {
    throw new CliError(`-client-configuration cannot be read: ${errorMessage(error)}`);
  }
}
