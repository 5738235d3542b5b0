/** `picket access`, `access close` and `access open`. */
import { settingRemedy } from '../../../common/config/remedies.ts';
import { EMPTY_ACCESS } from '../../../common/formats/access-document.ts';
import { formatServers } from '../../../core/boards/domains.ts';
import { pluralize } from '../../../core/quantities.ts';
import { isLoopbackHost } from '../../../core/zab/membership/client-address.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { SurveyedMember } from '../../management/access/access-survey.ts';
import { listUsers } from '../../management/access/stored-users.ts';
import { refuseOpenBridge } from '../../management/checks/open-broker.ts';
import { CommandError } from '../../management/command/command-error.ts';
import {
  type AccessOptions,
  type AccessRun,
  clientLines,
  listClients,
  type Outcome,
  runAccessCommand,
} from './access-run.ts';

export interface CloseOptions extends AccessOptions {
  readonly reset?: boolean;
}

const ADMITTED = 'It admits its own boards, allowed addresses and users.';
const ANYONE = 'It admits any machine that reaches it.';
const LOGIN_REQUIRED = 'Logins are required, so it admits only users and trusted certificates.';

export function runShow(options: AccessOptions): Promise<number> {
  return runAccessCommand('access', options, () => async (run) => {
    const { members, reports } = run.survey;
    const document = await run.store.read();
    const users = listUsers(
      document,
      reports.flatMap((it) => it.jaasUsers),
    );
    const servers = members.map(({ sid, view, oldSoftware }) => ({
      sid,
      mode: view?.access ?? (oldSoftware ? 'open' : null),
      key: view?.settings['picket.access'] ?? null,
    }));
    const sidsIn = (mode: string | null) =>
      servers.flatMap((it) => (it.mode === mode ? it.sid : []));
    const [open, closed, unknown] = [sidsIn('open'), sidsIn('closed'), sidsIn(null)];
    const mode = open.length === 0 ? 'closed' : closed.length === 0 ? 'open' : 'mixed';
    const headline = {
      closed: `Closed. ${run.requiresLogin ? LOGIN_REQUIRED : ADMITTED}`,
      open: `Open. ${run.requiresLogin ? LOGIN_REQUIRED : ANYONE}`,
      mixed: `Open on ${formatServers(open)}, but closed on ${formatServers(closed)}.`,
    }[mode];
    const entries = pluralize(document.allowed.length, 'allowed entry', 'allowed entries');
    const lines = [
      headline,
      `${entries}: ${run.command('allow')}`,
      ...document.allowed.flatMap((it) => (it.endsWith('/0') ? `${it} admits every machine.` : [])),
      `${pluralize(users.length, 'user')}: ${run.command('user list')}`,
      ...(unknown.length > 0 ? [`No answer from ${formatServers(unknown)}.`] : []),
      ...(mode === 'closed' ? [] : [`To close it, run: ${run.command('access close')}`]),
    ];
    const { requiresLogin } = run;
    const json = { changed: false, mode, isRecorded: document.closed, requiresLogin, servers };
    return { lines, json };
  });
}

export function runClose(options: CloseOptions): Promise<number> {
  return runAccessCommand('access', options, () => (options.reset ? reset : close));
}

export function runOpen(options: AccessOptions): Promise<number> {
  return runAccessCommand('access', options, () => async (run) => {
    const { members, view } = run.survey;
    const sidsWhere = (isMatch: (it: SurveyedMember) => boolean): number[] =>
      members.filter(isMatch).map(({ sid }) => sid);
    const closedByKey = sidsWhere((it) => it.view?.settings['picket.access'] === 'closed');
    // Without the record, the ensemble would stay closed, but its backups would be open.
    if (closedByKey.length > 0) {
      const servers = formatServers(closedByKey);
      const remedy = settingRemedy(view.site, 'picket.access=open', `on ${servers}`);
      const problem = `nothing was changed, because picket.access=closed still closes ${servers}`;
      const failure = new CommandError(`${problem}; first ${remedy}`, ExitCode.rejected);
      return { lines: [], json: { changed: false, mode: 'closed', closedByKey }, failure };
    }
    const { changed } = await run.update((it) => ({ ...it, closed: false }));
    const json = { changed, mode: 'open', closedByKey };
    const unknown = sidsWhere((it) => !it.view && !it.oldSoftware);
    const lines = [
      changed ? 'Opened the ensemble.' : 'The ensemble is open already.',
      run.requiresLogin ? LOGIN_REQUIRED : ANYONE,
      changed && 'A new znode with the open ACL is open again, also in a private subtree.',
      unknown.length > 0 &&
        `No answer from ${formatServers(unknown)}, where picket.access may still be closed.`,
    ].filter((it) => it !== false);
    return { lines, json };
  });
}

async function close(run: AccessRun): Promise<Outcome> {
  const { store, survey } = run;
  const isRecorded = (await store.read()).closed;
  if (isRecorded || survey.members.every(({ view }) => view?.access === 'closed')) {
    // A backup has the record, but not the key.
    const { changed } = await run.update((it) => ({ ...it, closed: true }));
    const json = { changed, mode: 'closed', cutOff: [] };
    return { lines: ['The ensemble is closed already.'], json };
  }
  survey.refuseOldMembers('that the ensemble is closed');
  await checkBrokers(run);
  // Otherwise, closing would refuse the boards' own programs for a moment.
  const unrecorded = await run.recordBoards();
  await survey.awaitChange(store.zxid);
  const cutOff = listClients(survey, (it) => !it.isAdmittedIfClosed);
  const keep = run.command(`allow ${cutOff.map(({ address }) => address).join(' ')}`);
  const preview = [
    ...(cutOff.length === 0
      ? ['No client that is connected now would be cut off.']
      : [
          'These clients would be cut off:',
          ...clientLines(cutOff),
          `To keep them, first run: ${keep}`,
        ]),
    'Other machines that connect only at times, as for cron jobs, monitoring or the web UI, also ' +
      'need an entry or a login.',
    ...run.unansweredLines('the clients and MQTT settings there are unknown'),
  ];
  if (unrecorded.length > 0)
    preview.push(
      `The programs on the board of ${formatServers(unrecorded)} are refused until its server is ` +
        'back, and it can rejoin only with this version of Picket.',
    );
  await run.confirm(preview, 'Close the ensemble?');
  const { changed } = await run.update((it) => ({ ...it, closed: true }));
  return {
    lines: [`Closed the ensemble. ${run.requiresLogin ? LOGIN_REQUIRED : ADMITTED}`],
    json: { changed, mode: 'closed', cutOff },
  };
}

async function reset(run: AccessRun): Promise<Outcome> {
  const empty = { ...EMPTY_ACCESS, closed: true };
  const refuseValid = (document: unknown): void => {
    if (document !== empty)
      throw new CommandError('the lists of users and addresses are valid; leave out --reset');
  };
  refuseValid(await run.store.read(empty));
  const warning =
    'This replaces the invalid lists with empty ones. Every stored user and allowed address must ' +
    'be added again, and the users in JAAS files can log in, even those that were removed.';
  await run.confirm([warning], 'Replace them?');
  const { changed } = await run.update((it) => ({ ...it, closed: true }), empty);
  return {
    lines: ['The lists are empty, and the ensemble is closed.'],
    json: { changed, mode: 'closed' },
  };
}

/** Any member may become the leader, and then runs its own bridge. */
async function checkBrokers(run: AccessRun): Promise<void> {
  await run.completeSurvey();
  const tls = run.board.config.mqtt?.tls;
  const checked = new Set<string>();
  for (const { sid, host, report: { bridge } = {} } of run.survey.members) {
    if (bridge === undefined) continue;
    const url = new URL(bridge.url);
    // Another board's loopback is not this one's, and a stranger would use the board's address too.
    const isLocal = isLoopbackHost(url.hostname.replace(/^\[|\]$/g, ''));
    const isMoved = isLocal && sid !== run.survey.view.askedSid;
    if (isMoved) url.hostname = host.includes(':') ? `[${host}]` : host;
    const settings = { ...bridge, url: isMoved ? url.href : bridge.url };
    if (checked.has(JSON.stringify(settings))) continue;
    checked.add(JSON.stringify(settings));
    await refuseOpenBridge(settings, tls).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error;
      throw new CommandError(`server ${sid}: ${error.message}`, error.exitCode);
    });
  }
}
