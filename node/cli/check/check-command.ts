/**
 * `picket check FILE`: validates the configuration and the files, directories and ports that it
 * names, and prints every finding, errors first. It changes nothing.
 */

import process from 'node:process';
import { unknownWordsWarning } from '../../admin/words/four-letter.ts';
import { ConfigError, type ConfigProblem, formatProblem } from '../../config/config-error.ts';
import { configText, quorumVerifierOf } from '../../config/config-text.ts';
import { type ConfigReadResult, readConfig, readConfigText } from '../../config/load-config.ts';
import type { PeerConfig } from '../../config/peer-config.ts';
import { analyzeDomains, criticalDomainText, sharedText } from '../../core/boards/domains.ts';
import { printable } from '../../core/printable.ts';
import type { Names } from '../../net/names.ts';
import { ExitCode } from '../../runtime/exit-codes.ts';
import { deviceOf } from '../board/device-of.ts';
import { policyLines } from '../board/policy-lines.ts';
import { withOwnCommand } from '../invocation.ts';
import { checkData } from './data-findings.ts';
import { checkPortNumbers, tryPorts } from './port-findings.ts';
import { powerWarnings } from './power-warnings.ts';

const WORDS_KEY = '4lw.commands.whitelist';
const NO_KEY =
  'without picket.cluster.keyFile, the other servers are not notified immediately when a board ' +
  'fails or its server hangs: see docs/failures.md, "Power failures"';

/** One element of `findings` in the JSON output. Some also have the fields of a `FindingCode`. */
export interface CheckFinding {
  readonly severity: 'error' | 'warning' | 'note';
  readonly key?: string;
  readonly text: string;
}

export async function runCheck(file: string, { json }: { json: boolean }): Promise<number> {
  let reading: ConfigReadResult | undefined;
  let findings: CheckFinding[];
  try {
    reading = await checkConfig(file);
    findings = listFindings(reading);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    findings = error.problems.map((it) => toFinding('error', it));
  }
  const valid = findings.every(({ severity }) => severity !== 'error');
  if (json) {
    process.stdout.write(`${JSON.stringify({ valid, findings }, null, 2)}\n`);
  } else {
    for (const finding of findings) {
      const stream = finding.severity === 'error' ? process.stderr : process.stdout;
      stream.write(`${findingLine(finding)}\n`);
    }
    const summary = valid && reading !== undefined ? await summaryLines(reading) : [];
    for (const line of summary) process.stdout.write(`${printable(line)}\n`);
  }
  return valid ? ExitCode.ok : ExitCode.invalidInvocation;
}

/** Checks the file, then this machine. Throws ConfigError if the file cannot be read. */
export async function checkConfig(file: string, names?: Names): Promise<ConfigReadResult> {
  const reading = readConfig(readConfigText(file), { file, mayBeElsewhere: true });
  const words = unknownWordsWarning(reading.config.fourLetterWhitelist);
  if (words !== undefined) reading.settings.warn(WORDS_KEY, words.replace(`${WORDS_KEY}: `, ''));
  checkPortNumbers(reading);
  if (reading.ownSid === 'elsewhere') return reading;
  await tryPorts(reading, checkData(reading) === 'in use', names);
  return reading;
}

export function listFindings({ config, findings, note }: ConfigReadResult): CheckFinding[] {
  const { problems, warningDetails } = findings;
  const domains = problems.length === 0 ? domainLines(config).warnings : [];
  return [
    ...problems.map((it) => toFinding('error', it)),
    ...warningDetails.map((it) => toFinding('warning', it)),
    ...[...powerWarnings(config), ...domains].map(
      (text) => ({ severity: 'warning', text }) as const,
    ),
    ...(note === undefined ? [] : [{ severity: 'note', text: note } as const]),
  ];
}

export function findingLine({ severity, text }: CheckFinding): string {
  return printable(severity === 'error' ? text : `${severity}: ${text}`);
}

/** Warns about each failure domain whose loss would cost the quorum, and lists the shared ones. */
export function domainLines(config: PeerConfig): { warnings: string[]; summary: string[] } {
  const { lethal, shared } = analyzeDomains(quorumVerifierOf(config), config.domains);
  const warnings = lethal.map((each) => `${config.file}: ${criticalDomainText(each)}`);
  return { warnings, summary: shared.map(sharedText) };
}

function toFinding(severity: CheckFinding['severity'], problem: ConfigProblem): CheckFinding {
  return {
    severity,
    key: problem.key,
    ...problem.id,
    text: withOwnCommand(formatProblem(problem)),
  };
}

async function summaryLines({ config, ownSid }: ConfigReadResult): Promise<string[]> {
  const { file, mode, sid, dataDir, clientPort, faults: rules, supplies } = config;
  const isHere = ownSid !== 'elsewhere';
  const clients = clientPort === 0 ? 'no client port' : `clients on port ${clientPort}`;
  const role = isHere ? `sid ${sid}, ${clients}` : 'for other machines';
  const lines = [...domainLines(config).summary, `${file}: ${mode}, ${role}, data in ${dataDir}`];
  if (config.servers.length > 1 && config.clusterKeyFile === undefined) lines.push(NO_KEY);
  if (mode === 'replicated') lines.push(...configText(config).split('\n'));
  if (!isHere) return lines;
  return lines.concat(await policyLines({ rules, supplies, device: deviceOf(config.dataLogDir) }));
}
