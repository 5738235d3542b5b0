/**
 * `picket check FILE`: finds what a start would find in the configuration, in the files and
 * directories that it names, and at its ports, and prints all of it, errors first. It changes
 * nothing.
 */

import process from 'node:process';
import { ConfigError } from '../../config/config-error.ts';
import { configText } from '../../config/config-text.ts';
import type { ConfigReading } from '../../config/load-config.ts';
import { printable } from '../../core/printable.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { deviceOf } from '../board/device-of.ts';
import { policyLines } from '../board/policy-lines.ts';
import { asTyped } from '../invocation.ts';
import { domainLines } from './domain-lines.ts';
import { examine } from './examine.ts';
import { powerLines } from './power-lines.ts';

const NO_KEY =
  'without picket.cluster.keyFile, nobody is told at once when a board fails or its peer hangs: ' +
  'see docs/failures.md, "Power failures"';

/** Resolves to the exit code. */
export async function runCheck(file: string): Promise<number> {
  let reading: ConfigReading;
  try {
    reading = await examine(file);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    printErrors(error);
    return ExitCode.invalidInvocation;
  }
  const { problems } = reading.findings;
  if (problems.length > 0) printErrors(new ConfigError(problems));
  print(warningLines(reading));
  if (problems.length > 0) return ExitCode.invalidInvocation;
  print(await summaryLines(reading));
  return ExitCode.ok;
}

function warningLines({ config, findings, note }: ConfigReading): string[] {
  const warnings = findings.warnings.map((it) => `warning: ${asTyped(it)}`);
  return [...warnings, ...powerLines(config), ...(note === undefined ? [] : [`note: ${note}`])];
}

async function summaryLines({ config, ownSid }: ConfigReading): Promise<string[]> {
  const { file, mode, sid, dataDir, clientPort, faults: rules, supplies } = config;
  const isHere = ownSid !== 'elsewhere';
  const clients = clientPort === 0 ? 'no client port' : `clients on port ${clientPort}`;
  const who = isHere ? `sid ${sid}, ${clients}` : 'for other machines';
  const lines = [...domainLines(config), `${file}: ${mode}, ${who}, data in ${dataDir}`];
  if (config.servers.length > 1 && config.clusterKeyFile === undefined) lines.push(NO_KEY);
  if (mode === 'replicated') lines.push(...configText(config).split('\n'));
  if (!isHere) return lines;
  return lines.concat(await policyLines({ rules, supplies, device: deviceOf(config.dataLogDir) }));
}

function printErrors({ message }: ConfigError): void {
  process.stderr.write(`${asTyped(message)}\n`);
}

function print(lines: readonly string[]): void {
  for (const line of lines) process.stdout.write(`${printable(line)}\n`);
}
