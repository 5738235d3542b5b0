/** Diagnoses problems with host names, server ids and ports from the results of survey.ts. */

import { formatHostPort } from '../../../client/session/connect-string.ts';
import { sendFourLetterWord } from '../../../client/session/four-letter-word.ts';
import type { Endpoint } from '../../../client/session/transport.ts';
import { offlineRemedy } from '../../../common/config/remedies.ts';
import { picket } from '../../../common/formats/command-text.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import { type Findings, finding } from '../../../core/boards/finding.ts';
import { Remedy } from '../../../core/boards/remedy.ts';
import { isAnyAddress, isLoopbackHost } from '../../../core/zab/membership/client-address.ts';
import { srvrOf } from '../../../server/ensemble/query-server.ts';
import { isStandalone } from '../../../server/ensemble/reported-members.ts';
import { isLoopback } from '../../../server/net/names.ts';
import type { LocalServer } from '../../management/board/local-server.ts';
import {
  boardOf,
  hasResponded,
  type Member,
  QUERY_TIMEOUT_MS,
  type Survey,
  viewOf,
} from '../../management/members/survey.ts';

const CLONE_REMEDY =
  "write that board's own id into its myid file. If its card is a clone, also run " +
  `${picket('set-aside')} there`;
const NAME_REMEDY = 'correct /etc/hosts, DNS or the server.N lines';
const RUN_DOCTOR_THERE = `run ${picket('doctor')} on that board`;
/** The payload of a full TCP segment on Ethernet. */
const SEGMENT_BYTES = 1448;

export function* nameFindings({ sid: ownSid }: LocalServer, { members }: Survey): Findings {
  const isOnLoopback = ({ addresses: [first = ''] }: Member): boolean =>
    isLoopback(first) || isAnyAddress(first);
  const isMultiHost = members.some((it) => it.addresses.length > 0 && !isOnLoopback(it));
  for (const member of members) {
    const { sid, host, addresses } = member;
    const subject = `${host}, the host of server ${sid},`;
    if (sid === ownSid) {
      // The server's own name may resolve to loopback, as with Debian's 127.0.1.1: the server
      // handles that. Only a loopback host that is written in the server line is an error.
      if (!(isMultiHost && isLoopbackHost(host))) continue;
      const text = `server.${sid} has the loopback host ${host}, which other boards cannot reach`;
      yield finding('error', 'name', text, "use this board's name or address in that line");
    } else if (addresses.length === 0) {
      const remedy = host.endsWith('.local')
        ? `a .local name resolves only while its board is up; check the board, or server.${sid}`
        : member.isLookupUnfinished
          ? 'repair the DNS server, or add the name to /etc/hosts'
          : `correct server.${sid} in zoo.cfg, or add the name to DNS or /etc/hosts`;
      const dns = member.isLookupUnfinished ? ', and the DNS server does not respond' : '';
      yield finding('error', 'name', `the name ${subject} does not resolve${dns}`, remedy);
    } else if (isMultiHost && isOnLoopback(member) && member.ports?.election !== 'open') {
      const text = `${subject} resolves to the loopback address ${addresses[0]} on this board`;
      yield finding('error', 'name', text, `correct /etc/hosts, or server.${sid} in zoo.cfg`);
    } else {
      const duplicate = members.find((it) => it !== member && hasSameEndpoint(it, member));
      if (duplicate === undefined) continue;
      const sids = formatServers([sid, duplicate.sid].sort((a, b) => a - b));
      const kind = isOnLoopback(member) ? 'loopback address' : 'address';
      const hosts = [...new Set([host, duplicate.host].sort())].join(' and ');
      const text = `${sids} (${hosts}) resolve to the same ${kind}, ${addresses[0]}, and ports`;
      yield finding('error', 'name', text, NAME_REMEDY);
    }
  }
}

export function* idFindings(local: LocalServer, survey: Survey): Findings {
  const { members } = survey;
  const self = members.find(({ sid }) => sid === local.sid);
  const localMember = members.find(({ isOnThisMachine, addresses }) => {
    return (
      isOnThisMachine && !addresses.some(isAnyAddress) && self?.addresses.some(isLoopback) === false
    );
  });
  if (
    self !== undefined &&
    self.addresses.length > 0 &&
    !self.isOnThisMachine &&
    localMember !== undefined
  ) {
    const text =
      `myid is ${self.sid}, which is the id of ${self.host}, but this board is ` +
      `server.${localMember.sid} (${localMember.host})`;
    const remedy =
      `write ${localMember.sid} into ${local.config.dataDir}/myid. If the disk is a clone, ` +
      `also run ${picket('set-aside')}. If it belongs in another board, put it back`;
    yield finding('error', 'wrong-id', text, remedy);
  }
  for (const { sid, host, contact, addresses, ports } of members) {
    const view = sid === local.sid ? undefined : viewOf(contact);
    if (contact === undefined || view === undefined || view.askedSid === sid) continue;
    if (isStandalone(view)) continue;
    // The responder has an unexpected id (`askedSid`). If its zoo.cfg and the local one name
    // different hosts for that id, or if the hosts of both ids resolve to one address, the fault
    // is in the server lines or the names, and other checks report it.
    const hostInResponse = view.boards.find((board) => board.sid === view.askedSid)?.host;
    const claimed = members.find((it) => it.sid === view.askedSid);
    if (hostInResponse !== claimed?.host || claimed?.addresses[0] === addresses[0]) continue;
    // The name resolves to this board's loopback address, which `nameFindings` reports.
    if (addresses.some(isLoopback) && !claimed?.addresses.some(isLoopback)) continue;
    // If the responder has a leader and no other server answers with its id, then the id is correct
    // and the name resolves to the wrong address.
    const isIdSeenTwice = viewOf(claimed?.contact)?.askedSid === view.askedSid;
    if (ports?.election === 'open' && view.leaderSid !== null && !isIdSeenTwice) {
      const text =
        `${host}, the host of server ${sid}, resolves to ${addresses[0]} on this board, which is ` +
        `the address of server ${view.askedSid}`;
      yield finding('error', 'name', text, NAME_REMEDY);
      continue;
    }
    const at = formatHostPort(contact.endpoint);
    const text = `the server at ${at} should be server ${sid}, but has the id ${view.askedSid}`;
    yield finding('error', 'duplicate-id', text, `check the address, or ${CLONE_REMEDY}`);
  }
}

/** `memberCount` includes the members that were taken out of `survey`. */
export function* reachabilityFindings(
  local: LocalServer,
  survey: Survey,
  memberCount: number,
): Findings {
  const peers = survey.members.filter(({ sid }) => sid !== local.sid);
  if (survey.members.length === memberCount && peers.length > 1 && peers.every(isSilent)) {
    const hosts = peers.map(({ host }) => host).join(', ');
    const text = `this board cannot reach any other server (${hosts})`;
    const remedy = 'check its cable, address and firewall, and whether the other boards are on';
    yield finding('error', 'isolated', text, remedy);
  }
  const { clientPort, clientPortAddress: address = '', secureClientPort } = local.config;
  const isLocalOnly = clientPort !== 0 && secureClientPort === 0 && isLoopbackHost(address);
  if (isLocalOnly && peers.some((it) => it.addresses.length > 0 && !it.isOnThisMachine)) {
    const text = `the client port listens only on ${address}, which other boards cannot reach`;
    const remedy = "remove clientPortAddress, or the client address in this server's server.N line";
    yield finding('warning', 'client-port', text, remedy);
  }
  for (const member of survey.members) {
    const isSelf = member.sid === local.sid;
    if (isSelf && !member.isOnThisMachine) continue;
    if (srvrOf(member.contact?.response).kind === 'notServing')
      yield finding('error', 'not-serving', `server ${member.sid} is not serving`, 'read its log');
    yield* peerPortFindings(member, survey, local);
    if (!isSelf) yield* clientPortFindings(member, survey);
  }
}

/**
 * Detects a network path that drops large packets. Votes and heartbeats are small enough to pass,
 * but synchronization fails.
 */
export async function mtuFindings(local: LocalServer, { members }: Survey): Promise<Findings> {
  const losesLargePackets = async (endpoint: Endpoint): Promise<boolean> => {
    // The padded `brds` tests large packets in both directions, because its response is large too.
    // Only a timeout counts as a loss, because ZooKeeper just closes the connection.
    const words = ['srvr', 'brds'.padEnd(SEGMENT_BYTES)];
    const [isSmallLost, isLargeLost] = await Promise.all(
      words.map(async (word) => {
        const signal = AbortSignal.timeout(QUERY_TIMEOUT_MS);
        const request = { ...endpoint, signal, timeoutMs: 2 * QUERY_TIMEOUT_MS };
        return (await sendFourLetterWord(word, request)) === '' && signal.aborted;
      }),
    );
    return !isSmallLost && isLargeLost === true;
  };
  const affected = await Promise.all(
    members.map(async ({ sid, contact }) => {
      if (sid === local.sid || contact?.port !== 'open') return [];
      const { endpoint } = contact;
      // Twice, because a single packet may be lost by chance.
      return (await losesLargePackets(endpoint)) && (await losesLargePackets(endpoint)) ? sid : [];
    }),
  );
  const sids = affected.flat();
  if (sids.length === 0) return [];
  const peers = formatServers(sids);
  const text = `large packets are lost between this board and ${peers}; small ones pass`;
  const remedy = 'use the same MTU on the boards (see ip link), and on switches and tunnels';
  return [finding('error', 'mtu', text, remedy)];
}

function* peerPortFindings(member: Member, survey: Survey, local: LocalServer): Findings {
  const { sid, host, ports, contact } = member;
  const isSelf = sid === local.sid;
  if (ports === undefined) return;
  const server = `server ${sid} (${host})`;
  const board = boardOf(survey, sid);
  const role = board?.role ?? null;
  // The role `looking` does not count: a stopped server is still listed with it for some seconds.
  const isAlive = isSelf || hasResponded(contact) || isServingRole(role);
  const sharesMachine = host === survey.members.find((it) => it.sid === local.sid)?.host;
  const offline = offlineRemedy(local.config, sid, sharesMachine, survey.leaderView !== undefined);
  const lastReport = board?.reason ? `; its last report: ${board.reason}` : '';
  const closed = (['election', 'quorum'] as const).filter((name) => ports[name] !== 'open');
  const closedPortsText = closed
    .map((name) => `${name} port ${member[`${name}Port`]}`)
    .join(' and ');
  const isRefused = closed.every((name) => ports[name] === 'refused');
  if (closed.length === 0) {
    const isJoined = role === null || isServingRole(role);
    if (isSelf || hasResponded(contact) || isJoined || survey.leaderView === undefined) return;
    const state =
      contact?.port === 'open' ? 'answers no query, so it may be hung' : 'is not serving';
    const text = `${server} accepts connections, but ${state}${lastReport}`;
    yield finding('error', 'peer-absent', text, RUN_DOCTOR_THERE);
  } else if (!isAlive && isSilent(member)) {
    const text = `${server} is unreachable: none of its ports answers${lastReport}`;
    const remedy = new Remedy('check its address and the firewalls', offline);
    yield finding('error', 'peer-unreachable', text, remedy);
  } else if (!isAlive && isRefused && closed.length > 1) {
    const text = `${server} is not running: its board is up, but its ports are closed${lastReport}`;
    yield finding('error', 'peer-down', text, offline);
  } else if (!isAlive && isRefused) {
    const text =
      `${server} refuses connections to its ${closedPortsText}, but not to its other port: ` +
      'another program may be using the open port, or a firewall rejects the closed one';
    yield finding('error', 'port-blocked', text, RUN_DOCTOR_THERE);
  } else {
    const waitsFor = survey.views.get(sid)?.waitsFor;
    const symptom = isRefused ? 'connections are refused' : 'connections time out';
    // Both ports are also closed while a server waits for its IP address, so add what it reports.
    const report = isRefused && closed.length > 1 && waitsFor ? `; it reports: ${waitsFor}` : '';
    const verb = closed.length > 1 ? 'are' : 'is';
    const text = `the ${closedPortsText} of ${server} ${verb} blocked: ${symptom}${report}`;
    const compare = isRefused ? `, and compare server.${sid} and its address on both` : '';
    const remedy = `allow this traffic in the firewalls of both boards${compare}`;
    yield finding('error', 'port-blocked', text, remedy);
  }
}

function* clientPortFindings(member: Member, survey: Survey): Findings {
  const { sid, ports, contact } = member;
  const isUp = ports?.election === 'open' || ports?.quorum === 'open';
  if (!isUp || hasResponded(contact) || survey.views.has(sid)) return;
  const effect = 'so its clock, version and settings were not compared';
  const remedy = `add ;PORT to server.${sid}, or give --server HOST:PORT`;
  if (contact === undefined) {
    const text = `the client port of server ${sid} is unknown, ${effect}`;
    yield finding('note', 'not-examined', text, remedy);
    return;
  }
  const { endpoint, port, response } = contact;
  const problem = response.kind === 'noResponse' ? response.tlsProblem : undefined;
  const symptom = {
    open: 'gives no answer; check maxClientCnxns and maxCnxns',
    refused: 'refuses connections',
    silent: 'is blocked',
  }[port];
  const text = `the client port of server ${sid}, ${formatHostPort(endpoint)}, ${symptom}`;
  if (problem !== undefined) yield finding('warning', 'certificate', `server ${sid}: ${problem}`);
  else {
    const advice = `check the firewall and clientPortAddress there. If the port differs, ${remedy}`;
    yield finding('warning', 'client-port', text, advice);
  }
}

export function isSilent({ ports, contact }: Member): boolean {
  const isClientSilent = (contact?.port ?? 'silent') === 'silent';
  return ports?.election === 'silent' && ports.quorum === 'silent' && isClientSilent;
}

function hasSameEndpoint(a: Member, b: Member): boolean {
  const [address] = a.addresses;
  return a.electionPort === b.electionPort && address !== undefined && address === b.addresses[0];
}
