/** The comparisons between servers that need this board's name lookups or its clock. */

import type { ServerSpec } from '../../../common/config/peer-config.ts';
import { serverLinesRemedy } from '../../../common/config/remedies.ts';
import { statOf } from '../../../common/formats/optional-files.ts';
import { formatAge } from '../../../core/boards/board-format.ts';
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { isAnyAddress } from '../../../core/zab/membership/client-address.ts';
import {
  collect,
  describe,
  differs,
  type Reports,
} from '../../../server/ensemble/health/reports.ts';
import { serversOf, versionOf } from '../../../server/ensemble/reported-members.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import { isEnsembleHealthy, lookUp, type Survey } from '../../management/members/survey.ts';

const CLOCK_TOLERANCE_MS = 5000;
const DAY_MS = 86_400_000;
const CLOCK_REMEDY =
  'set the clock, and check NTP with timedatectl. Certificates, logs and znode times depend on it';

export async function serverLineFindings(reports: Reports, survey: Survey): Promise<Findings> {
  // A server that has missed a reconfiguration catches up when it joins.
  const { reconfigEnabled } = reports.own?.settings ?? {};
  if (reconfigEnabled === 'true' && differs(collect(reports, versionOf))) return [];
  const read = <T>(convert: (list: ServerSpec[]) => T): Map<number, T> =>
    collect(reports, ({ settings }) => convert(serversOf(settings)));
  const lists = read((list) => list);
  const ids = read((list) => list.map(({ sid }) => sid).join(', ') || 'empty');
  const remedy = serverLinesRemedy(reports.site);
  if (differs(ids)) {
    // A difference in observers alone is only a warning: voters also admit unlisted observers.
    const voterCounts = read((list) => list.filter((it) => it.role === 'participant').length);
    const text = `the servers' zoo.cfg files differ: the server list is ${describe(ids)}`;
    return [finding(differs(voterCounts) ? 'error' : 'warning', 'members-differ', text, remedy)];
  }
  const hosts = new Set([...lists.values()].flat().map(({ host }) => host));
  const addresses = new Map(
    await Promise.all([...hosts].map(async (host) => [host, (await lookUp(host))?.[0]] as const)),
  );
  return survey.members.flatMap(({ sid }) => {
    const lines = new Map<number, string>();
    const targets = new Set<string>();
    const portsAndRoles = new Set<string>();
    for (const [reporter, list] of lists) {
      const server = list.find((it) => it.sid === sid);
      if (server === undefined) continue;
      const { host, quorumPort, electionPort, role } = server;
      const portsAndRole = `${quorumPort}:${electionPort}${role === 'observer' ? ':observer' : ''}`;
      lines.set(reporter, `${host}:${portsAndRole}`);
      portsAndRoles.add(portsAndRole);
      if (!isAnyAddress(host)) targets.add(addresses.get(host) ?? host);
    }
    if (portsAndRoles.size <= 1 && targets.size <= 1) return [];
    const text = `the servers' zoo.cfg files differ: server.${sid} is ${describe(lines)}`;
    // Not an error while the ensemble works: the lines may differ on purpose, as behind NAT.
    return [
      finding(isEnsembleHealthy(survey) ? 'warning' : 'error', 'members-differ', text, remedy),
    ];
  });
}

/** `affectsCertificates`: a wrong date would explain why certificates are rejected. */
export function* clockFindings(
  local: LocalServer,
  survey: Survey,
  affectsCertificates: boolean,
): Findings {
  const ownOffsetMs = (local.isRunning ? survey.own?.clockOffsetMs : undefined) ?? 0;
  const clocks = [{ name: 'this board', offsetMs: ownOffsetMs }];
  for (const { sid, contact } of survey.members) {
    if (sid === local.sid || contact?.clockOffsetMs === undefined) continue;
    clocks.push({ name: `server ${sid}`, offsetMs: contact.clockOffsetMs });
  }
  const severityOf = (ms: number) => (affectsCertificates && ms > 60_000 ? 'error' : 'warning');
  // The reference is the median clock. With two clocks, it is the later one, because a board
  // without a clock battery falls behind.
  const referenceMs =
    clocks.map((it) => it.offsetMs).sort((a, b) => a - b)[clocks.length >> 1] ?? 0;
  for (const { name, offsetMs } of clocks) {
    const errorMs = Math.abs(offsetMs - referenceMs);
    if (errorMs <= CLOCK_TOLERANCE_MS) continue;
    const direction = offsetMs < referenceMs ? 'behind' : 'ahead of';
    // The measured offset is a lower bound and `formatAge` rounds down. Add a margin so that an
    // offset of exactly 2 h is not shown as less.
    const span = formatAge(errorMs + 900);
    const text = `the clock of ${name} is about ${span} ${direction} the other boards'`;
    yield finding(severityOf(errorMs), 'clock', text, CLOCK_REMEDY);
  }
  const behindMs = (statOf(import.meta.filename)?.mtimeMs ?? 0) - (Date.now() + ownOffsetMs);
  if (behindMs > DAY_MS) {
    const text = `the clock of this board is ${formatAge(behindMs)} behind Picket's file dates`;
    yield finding(severityOf(behindMs), 'clock', text, CLOCK_REMEDY);
  }
}
