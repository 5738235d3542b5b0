/**
 * The file of -client-configuration: properties of ZooKeeper's Java client. This client uses none
 * of them, so it warns of each, and refuses those that ask for protection that it does not have.
 */
import { parseProperties } from '../../config/properties.ts';
import { readWrittenFile } from '../../config/written-text.ts';
import { CliError } from './cli-error.ts';

/** Warnings, one for each key. Throws CliError when the file cannot be read or asks for TLS. */
export function readClientConfiguration(file: string): string[] {
  const warnings: string[] = [];
  for (const { key, value } of parseProperties(textOf(file)).entries) {
    if (key === 'zookeeper.client.secure' && value.toLowerCase() === 'true') {
      throw new CliError(`${file}: ${key}=true asks for TLS, which this client does not speak`);
    }
    warnings.push(`${file}: ${key} has no effect here`);
  }
  return warnings;
}

function textOf(file: string): string {
  try {
    return readWrittenFile(file).text;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new CliError(`-client-configuration cannot be read: ${reason}`);
  }
}
