/** Finds members that are not where their server line leads: renames and outdated addresses. */
import net from 'node:net';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { readOrEmpty } from '../../../common/formats/optional-files.ts';
import { findInHostsFile } from '../../../common/names/hosts-file.ts';
import { findAddressesNear, isLinkLocal } from '../../../common/names/interfaces.ts';
import { isMdnsName, queryMdns } from '../../../common/names/mdns.ts';
import { listReachableAddresses } from '../../../common/names/own-addresses.ts';
import { type Finding, finding } from '../../../core/boards/finding.ts';
import { probePort } from '../../../server/ensemble/probe-port.ts';
import { queryServer } from '../../../server/ensemble/query-server.ts';
import {
  type Diagnosis,
  explainOwnRename,
  findOwnRename,
  findPeerRename,
  hasNewHostName,
  labelOf,
  listCallers,
} from '../../../server/main/renamed-boards.ts';
import { isLoopback, systemResolver } from '../../../server/net/names.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import { listConnectedAddresses } from '../../management/board/processes.ts';
import { type Member, type Survey, viewOf } from '../../management/members/survey.ts';
import { findMissingAddress } from './missing-address.ts';
import { isSilent } from './network-findings.ts';

export interface StaleEntry {
  readonly host: string;
  readonly pinned: string;
  /** Undefined if the board was not found. */
  readonly current: string | undefined;
}

const MDNS_TIMEOUT_MS = 1500;

/**
 * `unexplained` is the survey without the members that the findings explain. Other checks would
 * blame a cable, a firewall or a clone for them.
 */
export async function examineAddresses(
  local: LocalServer,
  survey: Survey,
): Promise<{ findings: Finding[]; unexplained: Survey }> {
  const self = survey.members.find(({ sid }) => sid === local.sid);
  const peers = survey.members.filter((it) => it !== self);
  const missing = findMissingAddress(survey, peers);
  if (missing !== null)
    return {
      findings: [missing],
      unexplained: without(survey, new Set(survey.members.map(({ sid }) => sid))),
    };
  const [ownRename, peerResults] = await Promise.all([
    self && diagnoseOwnRename(self, peers),
    Promise.all(peers.map((it) => diagnosePeer(it, survey))),
  ]);
  const findings: Finding[] = [];
  const explained = new Set<number>();
  const stale: StaleEntry[] = [];
  for (const [index, result] of peerResults.entries()) {
    if (result === null) continue;
    explained.add(peers[index]?.sid ?? -1);
    if ('pinned' in result) stale.push(result);
    else findings.push(finding('error', 'name', result.text, result.remedy));
  }
  const code = stale.length > 0 ? 'name' : 'own-address';
  const move = self && (await findOwnMove(self, survey, stale));
  if (self && move && (await isPinned(self.host, move.pinned))) {
    stale.unshift(move);
    explained.add(self.sid);
  } else if (self && ownRename) {
    // With 127.0.1.1 here, the others may have the name in their /etc/hosts.
    const mayWork = self.isOnThisMachine && hasLeader(survey, self.sid);
    const { text, remedy } = ownRename;
    findings.unshift(finding(mayWork ? 'warning' : 'error', 'name', text, remedy));
    if (!mayWork) explained.add(self.sid);
  } else if (self && move && local.config.quorumListenOnAllIps) {
    // Without that key, `picket check` reports the address.
    const { pinned, current } = move;
    const text = `server ${self.sid} is listed at ${pinned}, but this board has ${current}`;
    const remedy =
      'give the board that address again, and reserve it in the DHCP server, or see ' +
      helpCommand('setups/reconfiguration#changing-addresses');
    findings.push(finding('error', 'own-address', text, remedy));
    explained.add(self.sid);
  }
  if (stale.length > 0) {
    const { text, remedy } = explainStaleEntries(stale, isWrittenByPlaybooks());
    findings.unshift(finding('error', code, text, remedy));
  }
  return { findings, unexplained: without(survey, explained) };
}

export function explainStaleEntries(entries: readonly StaleEntry[], isManaged: boolean): Diagnosis {
  const list = entries.map(({ host, pinned, current }) => {
    const state = current ? `now ${current}` : "silent, and on none of this board's networks";
    return `${pinned} for ${host} (${state})`;
  });
  // `t` ends the script for a line that was changed, because boards may have swapped addresses.
  const edits = entries.flatMap(({ pinned, current }) =>
    current ? ` -e 's/^\\s*${pinned.replaceAll('.', '\\.')}\\s/${current} /I;t'` : [],
  );
  const steps = [
    edits.length < entries.length &&
      'correct /etc/hosts on every board; ip address shows the address of each',
    isManaged
      ? 'the playbooks have written the entries, so afterward update the inventory and run site'
      : 'to keep the addresses from changing again, reserve them in the DHCP server',
    // `sed -i` would replace the file, which fails where it is a mount point.
    edits.length > 0 &&
      `to correct them now, run on every board: sed${edits.join('')} /etc/hosts >~/hosts.new ` +
        '&& sudo cp ~/hosts.new /etc/hosts',
  ];
  return {
    text: `/etc/hosts has stale entries: ${list.join(', ')}`,
    remedy: steps.filter(Boolean).join('; '),
  };
}

async function diagnoseOwnRename(self: Member, peers: readonly Member[]) {
  const rename = await findOwnRename(self);
  if (rename === null) return null;
  // The disk is in another member's board, which `idFindings` reports.
  const isMisplaced = hasNewHostName(rename) && peers.some((it) => it.host === rename.name);
  return isMisplaced ? null : explainOwnRename(rename);
}

async function diagnosePeer(peer: Member, survey: Survey): Promise<StaleEntry | Diagnosis | null> {
  const { sid, host, addresses, contact, ports } = peer;
  const askedSid = viewOf(contact)?.askedSid;
  if (askedSid === undefined ? ports?.election === 'open' : askedSid === sid) return null;
  const [pinned = ''] = addresses;
  if (await isPinned(host, pinned)) {
    // A board on two networks may answer on the other one first, so the entry is asked too.
    const [atPinned, found] = await Promise.all([queryBoard(host, pinned), queryBoard(host)]);
    if ([...atPinned, ...found].some((it) => addresses.includes(it))) return null;
    const [current] = found;
    if (current && (await isSameBoard(peer, pinned, current))) return { host, pinned, current };
    return isSilent(peer) && hasLeftAllNetworks(survey)
      ? { host, pinned, current: undefined }
      : null;
  }
  if (!isMdnsName(host)) return null;
  const address = listCallersAs(sid, survey)[0] ?? (await findConnected(peer, survey));
  return address === undefined ? null : await findPeerRename(peer, address);
}

/** NAME.local may be a stranger, if the member is NAME in another domain. */
async function isSameBoard(peer: Member, pinned: string, current: string): Promise<boolean> {
  if (await systemResolver.isOwn(current)) return false;
  if (isMdnsName(peer.host) || findAddressesNear(pinned).length === 0) return true;
  return (await probePort({ host: current, port: peer.electionPort })) === 'open';
}

/** A server that has kept its connections causes no id conflict, but they show its address. */
async function findConnected(peer: Member, { own, members }: Survey): Promise<string | undefined> {
  if (own === undefined) return undefined;
  const port = (!own.endpoint.isSecure && peer.clientPort) || own.endpoint.port;
  const hosts = listConnectedAddresses(members.flatMap((it) => [it.quorumPort, it.electionPort]));
  const responses = await Promise.all(
    hosts.map((host) => queryServer({ ...own.endpoint, host, port })),
  );
  return hosts[
    responses.findIndex((it) => it.kind === 'boards' && it.boards.askedSid === peer.sid)
  ];
}

/** The address that this server's host leads to, if this board has another one now. */
async function findOwnMove(
  { sid, host, addresses, isOnThisMachine, electionPort }: Member,
  survey: Survey,
  stalePeers: readonly StaleEntry[],
): Promise<StaleEntry | null> {
  const [pinned] = addresses;
  if (pinned === undefined || isOnThisMachine) return null;
  const others = survey.members.filter((it) => it.sid !== sid);
  const near = others.flatMap(({ host: name, addresses: known }) => {
    const entry = stalePeers.find((it) => it.host === name);
    return entry === undefined ? known : (entry.current ?? []);
  });
  const [{ address: current } = { address: '' }] = listReachableAddresses(near);
  // A link-local address means that DHCP has failed.
  if (current === '' || isLinkLocal(current)) return null;
  const isSilentThere = (await probePort({ host: pinned, port: electionPort })) === 'silent';
  // Behind NAT, a server works at an address that it does not have.
  if (hasLeader(survey, sid) && !isSilentThere) return null;
  const isNameHere = (await queryBoard(host, current)).includes(current);
  const isMisplaced = others.some((it) => it.isOnThisMachine);
  // A moved server can still follow, because it calls the leader, although no peer can reach it.
  const isUnreachableAsListed = listCallersAs(sid, survey).includes(current);
  const isCutOff = isUnreachableAsListed || stalePeers.length > 0 || !hasLeader(survey, sid);
  const hasMoved = isNameHere || (isSilentThere && !isMisplaced && isCutOff);
  return hasMoved ? { host, pinned, current } : null;
}

/** Asks by mDNS, which /etc/hosts cannot override: all boards, or only the one at `address`. */
async function queryBoard(host: string, address?: string): Promise<string[]> {
  const name = `${labelOf(host)}.local`;
  if (net.isIP(host) !== 0 || !isMdnsName(name)) return [];
  const target = address === undefined ? {} : { hints: [address], isUnicast: true };
  return await queryMdns(name, { timeoutMs: MDNS_TIMEOUT_MS, ...target });
}

/** Whether this board is on a network, but on none that a member's host leads to. */
function hasLeftAllNetworks({ members, views }: Survey): boolean {
  const isNear = (address: string): boolean => findAddressesNear(address).length > 0;
  return (
    views.size <= 1 &&
    listReachableAddresses().some(({ address }) => !isLinkLocal(address)) &&
    !members.some(({ addresses }) => addresses.some(isNear))
  );
}

async function isPinned(host: string, address: string): Promise<boolean> {
  return !isLoopback(address) && (await findInHostsFile(host)).includes(address);
}

/** The addresses that call with this id, although nothing responds at its server line. */
function listCallersAs(sid: number, { views }: Survey): string[] {
  const conflicts = [...views.values()].flatMap((it) => it.idConflicts ?? []);
  return listCallers(conflicts, sid);
}

function hasLeader({ views }: Survey, sid: number): boolean {
  return (views.get(sid)?.leaderSid ?? null) !== null;
}

function isWrittenByPlaybooks(): boolean {
  return /^# BEGIN picket\.cluster/m.test(readOrEmpty('/etc/hosts'));
}

function without(survey: Survey, sids: ReadonlySet<number>): Survey {
  const views = Array.from(survey.views, ([sid, view]) => {
    const idConflicts = view.idConflicts?.filter((it) => it.isDuplicate || !sids.has(it.sid));
    return [sid, { ...view, ...(idConflicts && { idConflicts }) }] as const;
  });
  const members = survey.members.filter(({ sid }) => !sids.has(sid));
  return { ...survey, members, views: new Map(views) };
}
