/** `picket members add`, `remove`, `promote` and `replace`: reconfiguration with safety checks. */

import process from 'node:process';
import { type Client, isError } from '../../../client/library/index.ts';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { readConfig, readConfigText } from '../../../common/config/load-config.ts';
import { memberLines, replaceCommand } from '../../../common/config/members-in-force.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { boardCommand, playbookCommand, type Site } from '../../../common/config/remedies.ts';
import { normalizePunctuation } from '../../../common/config/text-file.ts';
import { picket } from '../../../common/formats/command-text.ts';
import type { Domains } from '../../../core/boards/domains.ts';
import { ROLES_ARE_AUTOMATIC } from '../../../core/boards/self-care-format.ts';
import { CONFIG_PATH } from '../../../core/tree/special-znodes.ts';
import { findServer } from '../../../core/zab/membership/configuration.ts';
import {
  MembershipProblem,
  parseMembership,
} from '../../../core/zab/membership/parse-membership.ts';
import type { ServerSpec } from '../../../core/zab/membership/server-line.ts';
import { reportedDomains } from '../../../server/ensemble/reported-members.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { notify } from '../../management/command/report.ts';
import { isReadable } from '../../management/connection/client-logins.ts';
import type { ConnectionOptions } from '../../management/connection/connection-options.ts';
import { runClientCommand } from '../../management/connection/failure.ts';
import { resolveTarget } from '../../management/connection/target.ts';
import { findRisks, planChange, withSwappedHosts } from '../../management/members/change-plan.ts';
import { EnsembleAccess } from '../../management/members/ensemble-access.ts';
import {
  awaitCaughtUp,
  awaitDialable,
  awaitMovable,
  awaitServing,
  awaitSwapFound,
} from '../../management/members/readiness.ts';

export interface ChangeRequest {
  readonly leaving?: number;
  /** A `server.N=…` line. */
  readonly joining?: string;
  readonly promoted?: number;
}

export interface ChangeOptions extends ConnectionOptions {
  /** In milliseconds. */
  readonly wait: number;
  readonly force: boolean;
}

/**
 * A version that always fails with BadVersion. No configuration has it, because as a zxid it is in
 * epoch 0, and neither does the config znode.
 */
const UNUSED_VERSION = 2 ** 31 - 1;

const INVENTORY_REMEDY = `edit the inventory, and run: ${playbookCommand('reconfigure')}`;
const COMMAND = 'members';
const printNotice = (message: string): void => notify(COMMAND, message);

export function runChange(request: ChangeRequest, options: ChangeOptions): Promise<number> {
  return runClientCommand(COMMAND, async () => {
    const joining = request.joining === undefined ? undefined : parseLine(request.joining);
    const target = await resolveTarget(options, {
      warn: printNotice,
      opensSession: true,
      isManaging: true,
    });
    const local = readLocalConfig(options.config);
    // Without --config, --server may name another ensemble than this board's.
    const site = options.config !== undefined || options.server === undefined ? local : undefined;
    // The playbooks run this command with --server, on a board that they have set up.
    const newBoardRemedy = site && !options.server ? remedyForNewBoard(site) : undefined;
    const ensemble = new EnsembleAccess(COMMAND, target);
    await ensemble.identifyNamedServers();
    const { current, leader } = await ensemble.findLeader();
    await ensemble.withClient(leader, checkPermission).catch((it) => explainDenial(it, site));
    if (joining !== undefined && joining.sid === request.leaving)
      await awaitSwapFound(ensemble, current, joining, options.wait);
    const { online, atRisk, view } = await ensemble.survey(current, leader);
    const { boards: actual = [], automaticVoters } = view ?? {};
    const base = withSwappedHosts(
      current,
      joining,
      actual.filter(({ sid }) => online.has(sid)),
    );
    const steps = planChange(base, online, { ...request, joining });
    if (steps.length === 0)
      throw new CommandError('this change has been made already; nothing is left to do');
    // A member may serve at a new address that is only in the files so far.
    const located = (server: ServerSpec): ServerSpec => {
      const { host } = actual.find(({ sid }) => sid === server.sid) ?? server;
      return server.sid === joining?.sid ? server : { ...server, host };
    };
    const promoted = current.servers.find(({ sid }) => sid === request.promoted);
    if (promoted !== undefined && located(promoted).host !== promoted.host) {
      const remedy = `first store its address with ${replaceCommand(located(promoted))}`;
      throw new CommandError(`server ${promoted.sid} has moved; ${remedy}`);
    }
    const domains = new Map([...reportedDomains(actual), ...readDomains(local, joining)]);
    const risks = findRisks(current, online, steps, domains, atRisk, local);
    if (risks.length > 0 && !options.force) {
      throw new CommandError(
        `${risks.join('; ')}. To go ahead anyway, add --force`,
        ExitCode.boardNeeded,
      );
    }
    if (newBoardRemedy && joining && !findServer(current, joining.sid)) {
      if ((await ensemble.query(joining)).mode === undefined) printNotice(newBoardRemedy);
    }
    let version = current.configVersion;
    for (const [index, { members, awaited, moved, summary, command }] of steps.entries()) {
      // Print this before the step, so that the user also has it after a failure or Ctrl-C.
      if (index > 0) printNotice(`one step is left; if it does not complete, run ${command}`);
      if (awaited !== undefined)
        await awaitCaughtUp(
          ensemble,
          awaited,
          !online.has(awaited.sid),
          options.wait,
          joining && newBoardRemedy,
        );
      if (moved !== undefined)
        await awaitMovable(ensemble, findServer(current, moved.sid) ?? moved, moved, options.wait);
      const voter = awaited && findServer(steps.at(-1)?.members ?? members, awaited.sid);
      if (voter?.role === 'participant') await awaitDialable(ensemble, voter, options.wait);
      // An interruption can come between the commit and its report. A removed observer's line is
      // then known nowhere else.
      const next = steps[index + 1];
      if (next !== undefined) printNotice(`the step after this one is: ${next.command}`);
      version = await ensemble.commit(members, version);
      printNotice(summary);
      if (moved === undefined) continue;
      ensemble.expectAt(moved);
      await awaitServing(ensemble, moved, options.wait);
    }
    const last = steps.at(-1)?.members ?? current;
    const lines = memberLines({ ...last, servers: last.servers.map(located) });
    if (automaticVoters && (joining ?? promoted)) printNotice(ROLES_ARE_AUTOMATIC);
    const { leaving = -1 } = request;
    if (site?.installation === 'init' && online.has(leaving) && !findServer(last, leaving)) {
      const remedy = 'to reset it, run on its board: sudo picket leave --local';
      printNotice(`server ${leaving} still serves clients; ${remedy}`);
    }
    if (site?.installation === 'ansible')
      printNotice(`enter these members in the inventory, and run: ${playbookCommand('site')}`);
    // With automatic voters, a file need only lead to one other member: see matchesFile.
    else if (automaticVoters && !steps.some(({ moved }) => moved))
      printNotice('no zoo.cfg needs an update unless picket status says so; the members are now:');
    else printNotice('put these lines into zoo.cfg on every board; no restart is needed');
    process.stdout.write(`${lines.join('\n')}\n`);
    return ExitCode.ok;
  });
}

/**
 * Checks up front that reconfiguration is enabled and permitted, so that a denial does not come
 * after the wait for the new server. Both requests use a wrong version, so they change nothing.
 * `reconfig` fails on that version before it checks the ACL, so the ACL is tested separately, with
 * a `set` on the config znode.
 */
async function checkPermission(client: Client): Promise<void> {
  const version = UNUSED_VERSION;
  await client.reconfig({ version }).catch(ignoreBadVersion);
  await client.set(CONFIG_PATH, '', { version }).catch(ignoreBadVersion);
}

function explainDenial(error: unknown, site: Site | undefined): never {
  if (isError(error, 'ReconfigDisabled')) {
    const remedy =
      site?.installation === 'ansible'
        ? INVENTORY_REMEDY
        : `set reconfigEnabled=true on every server, and run ${picket('restart')} there`;
    throw new CommandError(`dynamic reconfiguration is off; ${remedy}`, ExitCode.rejected);
  }
  if (!isError(error, 'NoAuth')) throw error;
  const login =
    (site?.installation ?? 'manual') === 'manual'
      ? 'or log in as the super user, with --login-file, --sasl-file or --cert-file'
      : 'without login options';
  const remedy = `run this command with sudo on a member, ${login}`;
  throw new CommandError(`this login may not change the members; ${remedy}`, ExitCode.denied);
}

function ignoreBadVersion(error: unknown): void {
  if (!isError(error, 'BadVersion')) throw error;
}

function parseLine(line: string): ServerSpec {
  const parsed = parseMembership(normalizePunctuation(line), 0);
  const [server, other] = parsed instanceof MembershipProblem ? [] : parsed.servers;
  if (server !== undefined && other === undefined) return server;
  let reason = parsed instanceof MembershipProblem ? parsed.reason : 'give one server';
  if (!line.includes('server.')) reason = 'the line must start with server.ID=';
  throw new CommandError(`${reason}; write the line like server.4=board4:2888:3888`);
}

function readLocalConfig(file = CONFIG_DEFAULT): PeerConfig | undefined {
  if (!isReadable(file)) return undefined;
  return readConfig(readConfigText(file), { file, allowsRemoteCheck: true }).config;
}

/** Undefined if the operator copies the settings and secrets to a new board by hand. */
function remedyForNewBoard(site: Site): string | undefined {
  if (site.installation === 'manual') return undefined;
  const remedy =
    site.installation === 'init' ? `run: ${boardCommand(site, 'invite')}` : INVENTORY_REMEDY;
  return `to set up and add a new board, ${remedy}`;
}

/** Failure domains are declared only in zoo.cfg, not in the dynamic configuration. */
function readDomains(config: PeerConfig | undefined, joining: ServerSpec | undefined): Domains {
  if (config === undefined) {
    printNotice('failure domains are not checked without a zoo.cfg (--config)');
    return new Map();
  }
  const { file, domains } = config;
  if (joining !== undefined && domains.size > 0 && !domains.has(joining.sid))
    printNotice(
      `${file} has no picket.domain.${joining.sid}, so that server counts as independent`,
    );
  return domains;
}
