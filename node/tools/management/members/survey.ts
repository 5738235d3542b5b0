/**
 * Probes each member of the ensemble from this board. It sends only four-letter words, and only to
 * client ports. On election and quorum ports it connects and closes without sending a byte, which
 * Picket neither logs nor counts as a refusal.
 */
import { isIP } from 'node:net';
import type { Endpoint } from '../../../client/session/transport.ts';
import type { ServerSpec } from '../../../common/config/peer-config.ts';
import { within } from '../../../common/names/waiting.ts';
import { isServingRole } from '../../../core/boards/board-report.ts';
import { errorCode } from '../../../core/system-error.ts';
import type { BrdsResponse } from '../../../server/admin/words/boards.ts';
import { type BoardStatus, describeMember } from '../../../server/ensemble/ensemble-status.ts';
import { leaderViewOf } from '../../../server/ensemble/health/reports.ts';
import { type PortState, probePort } from '../../../server/ensemble/probe-port.ts';
import { queryServer, type StatusResponse } from '../../../server/ensemble/query-server.ts';
import {
  endpointOf,
  isStandalone,
  serversOf,
  versionOf,
} from '../../../server/ensemble/reported-members.ts';
import { systemResolver } from '../../../server/net/names.ts';
import type { LocalServer } from '../board/local-server.ts';
import { findServerOn } from '../board/processes.ts';

/** The result of a query on a client port. */
export interface Contact {
  readonly endpoint: Endpoint;
  readonly port: PortState;
  readonly response: StatusResponse;
  /** The server's clock minus ours: the smallest offset that the round trip cannot explain. */
  readonly clockOffsetMs?: number;
}

export interface Member extends ServerSpec {
  /** Empty if the name does not resolve. */
  readonly addresses: readonly string[];
  /** There are no addresses because the lookup failed, which says nothing about the board. */
  readonly isLookupUnfinished?: boolean;
  /** One of the addresses belongs to this machine. */
  readonly isOnThisMachine: boolean;
  /** Undefined if the name does not resolve, and for the local server while it is stopped. */
  readonly ports: { readonly election: PortState; readonly quorum: PortState } | undefined;
  /** Undefined if its client port is unknown. */
  readonly contact: Contact | undefined;
}

export interface Survey {
  /** The current members; empty for a standalone server. */
  readonly members: readonly Member[];
  /** The result on the local client port. If the server is stopped, another program may respond. */
  readonly own: Contact | undefined;
  /** Each server's `brds` response, keyed by the sid in that response. */
  readonly views: ReadonlyMap<number, BrdsResponse>;
  /** The leader's `brds` response, or else any response that names a leader. */
  readonly leaderView: BrdsResponse | undefined;
}

export const QUERY_TIMEOUT_MS = 2000;
/** Longer than mDNS takes to find that nothing has a name. */
const LOOKUP_TIMEOUT_MS = 4000;

/** `endpoint` is the local server's client port. `extra` lists client ports of other servers. */
export async function surveyEnsemble(
  local: LocalServer,
  endpoint: Endpoint | undefined,
  extra: readonly Endpoint[],
): Promise<Survey> {
  const { config, isRunning } = local;
  const [own, extraContacts] = await Promise.all([
    endpoint && contactServer(endpoint),
    Promise.all(extra.map(contactServer)),
  ]);
  const ownView = isRunning ? viewOf(own) : undefined;
  const surveyMembers = (servers: readonly ServerSpec[]): Promise<Member[]> =>
    Promise.all(
      servers.map((server) =>
        surveyMember(server, servers, { local, endpoint, own, extraContacts }),
      ),
    );
  const viewsOf = (members: readonly Member[]): BrdsResponse[] =>
    [...members.map((it) => it.contact), ...extraContacts].flatMap((it) => viewOf(it) ?? []);
  let members = await surveyMembers(config.mode === 'standalone' ? [] : config.servers);
  // The local server may have missed reconfigurations while it was down. Use the newer member list.
  const newer = viewsOf(members).find(
    (view) => view.leaderSid !== null && versionOf(view) > config.configVersion,
  );
  if (newer !== undefined && config.reconfigEnabled) {
    members = await surveyMembers(serversOf(newer.settings));
  }
  // Ignore standalone servers: they report themselves as leaders, but not of this ensemble.
  const others = viewsOf(members).filter((it) => it.askedSid !== local.sid && !isStandalone(it));
  const views = [...(ownView === undefined ? [] : [ownView]), ...others];
  return { members, own, ...indexViews(views) };
}

export function indexViews(views: readonly BrdsResponse[]): Pick<Survey, 'views' | 'leaderView'> {
  return {
    views: new Map(views.map((view) => [view.askedSid, view])),
    leaderView: leaderViewOf(views),
  };
}

export function viewOf(contact: Contact | undefined): BrdsResponse | undefined {
  return contact?.response.kind === 'boards' ? contact.response.boards : undefined;
}

export function hasResponded(contact: Contact | undefined): boolean {
  return contact !== undefined && contact.response.kind !== 'noResponse';
}

/** The state of board `sid`, as in `picket status`. The probes judge a server that is silent. */
export function boardOf(survey: Survey, sid: number): BoardStatus | undefined {
  const views = [...survey.views.values()];
  const own = survey.views.get(sid);
  const view = own ?? survey.leaderView ?? views[0];
  const board = view?.boards.find((it) => it.sid === sid);
  if (view === undefined || board === undefined) return undefined;
  const responses = new Map<number, StatusResponse>();
  const response = survey.members.find((it) => it.sid === sid)?.contact?.response;
  if (own) responses.set(sid, { kind: 'boards', boards: own });
  else if (response?.kind === 'srvr' && board.role === null) responses.set(sid, response);
  return describeMember(board, view, responses, views);
}

/** Whether every member serves, and is reachable from here. */
export function isEnsembleHealthy(survey: Survey): boolean {
  if ([...survey.views.values()].some((view) => view.idConflicts !== undefined)) return false;
  return survey.members.every(({ sid, ports }) => {
    const role = boardOf(survey, sid)?.role ?? null;
    // Under a ZooKeeper leader, the roles of the others are unknown.
    const serves = role === null ? survey.leaderView !== undefined : isServingRole(role);
    return serves && ports?.election === 'open' && ports.quorum === 'open';
  });
}

/** Empty if the name is unknown, and undefined if the lookup does not finish in time. */
export function lookUp(host: string): Promise<readonly string[] | undefined> {
  return within(LOOKUP_TIMEOUT_MS, systemResolver.lookUp(host)).catch((error: unknown) =>
    errorCode(error) === 'ENOTFOUND' ? [] : undefined,
  );
}

interface SurveyContext {
  readonly local: LocalServer;
  readonly endpoint: Endpoint | undefined;
  readonly own: Contact | undefined;
  readonly extraContacts: readonly Contact[];
}

async function surveyMember(
  server: ServerSpec,
  servers: readonly ServerSpec[],
  { local, endpoint, own, extraContacts }: SurveyContext,
): Promise<Member> {
  const { sid, host } = server;
  const found = await lookUp(host);
  const addresses = found ?? [];
  const isOnThisMachine = (await Promise.all(addresses.map(systemResolver.isOwn))).includes(true);
  const known = extraContacts.find((it) => viewOf(it)?.askedSid === sid);
  const isSelf = sid === local.sid;
  const member = {
    ...server,
    addresses,
    isLookupUnfinished: found === undefined,
    isOnThisMachine,
    ports: undefined,
    contact: isSelf ? own : known,
  };
  if (addresses.length === 0 || (isSelf && !local.isRunning)) return member;
  const [election, quorum, contacted] = await Promise.all([
    probePort({ host, port: server.electionPort }),
    probePort({ host, port: server.quorumPort }),
    member.contact ?? (endpoint && contactMember(member, servers, { local, endpoint, own })),
  ]);
  return { ...member, ports: { election, quorum }, contact: contacted };
}

/** Undefined if the client port had to be guessed and may belong to another server. */
async function contactMember(
  { sid, host, addresses, isOnThisMachine, electionPort, ...line }: Member,
  servers: readonly ServerSpec[],
  { local, endpoint, own }: Pick<SurveyContext, 'local' | 'own'> & { endpoint: Endpoint },
): Promise<Contact | undefined> {
  const neighbor = isOnThisMachine ? findServerOn(electionPort, local.listeners) : undefined;
  const reported = viewOf(own)?.boards.find((board) => board.sid === sid)?.secureClientPort;
  const port = endpoint.isSecure
    ? reported || neighbor?.secureClientPort
    : line.clientPort || neighbor?.clientPort;
  const via = { ...endpoint, port: port || endpoint.port };
  const contact = await contactServer(
    endpointOf({ ...line, sid, host }, viewOf(own), via, !isOnThisMachine),
  );
  const isShared = isOnThisMachine || servers.some((it) => it.sid !== sid && it.host === host);
  if (port || !isShared || viewOf(contact)?.askedSid === sid) return contact;
  // Accept the response if it cannot be from the local server, because the local server listens
  // only on an address that this member does not have.
  const hasOwnAddress =
    isOnThisMachine && isIP(endpoint.host) !== 0 && !addresses.includes(endpoint.host);
  return hasOwnAddress && contact.port === 'open' ? contact : undefined;
}

async function contactServer(endpoint: Endpoint): Promise<Contact> {
  const first = await timedQuery(endpoint);
  if (first.response.kind !== 'noResponse') return first;
  const port = await probePort(endpoint);
  // A busy board may have missed the first query's deadline.
  return port === 'open' ? await timedQuery(endpoint) : { ...first, port };
}

async function timedQuery(endpoint: Endpoint): Promise<Contact> {
  const sentMs = Date.now();
  const response = await queryServer(endpoint);
  const contact = { endpoint, port: 'open', response } as const;
  if (response.kind !== 'boards') return contact;
  // The server read its clock at some time during the query.
  const { timeMs } = response.boards;
  return { ...contact, clockOffsetMs: timeMs - Math.min(Math.max(timeMs, sentMs), Date.now()) };
}
