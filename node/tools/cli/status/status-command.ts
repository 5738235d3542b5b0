/**
 * `picket status`: reports the health of an ensemble, in its output and its exit code. It works
 * from any machine through any one server, even without a leader.
 */

import { formatHostPort } from '../../../client/session/connect-string.ts';
import {
  assess,
  type EnsembleStatus,
  queryMembers,
} from '../../../server/ensemble/ensemble-status.ts';
import { openNote } from '../../../server/ensemble/health/access-mode.ts';
import { judge } from '../../../server/ensemble/health/verdict.ts';
import { noResponseText, queryAny } from '../../../server/ensemble/query-any.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { runCommand } from '../../management/command/report.ts';
import type { ConnectionOptions } from '../../management/connection/connection-options.ts';
import { withServerVariable } from '../../management/connection/server-variable.ts';
import { resolveCommandTarget } from '../../management/connection/target.ts';
import { srvrStatusLines, statusLines } from './status-text.ts';

export interface StatusOptions extends ConnectionOptions {
  readonly json: boolean;
  /** Also print each board's hardware details. */
  readonly facts: boolean;
  /** Print the fault history instead. */
  readonly history?: boolean;
}

const EXIT_CODES: Readonly<Record<EnsembleStatus['state'], ExitCode>> = {
  well: ExitCode.ok,
  impaired: ExitCode.impaired,
  noQuorum: ExitCode.noQuorum,
};

export function runStatus({ json, facts, ...options }: StatusOptions): Promise<number> {
  return runCommand('status', async () => {
    const target = await resolveCommandTarget('status', withServerVariable(options), {
      opensSession: false,
    });
    const { hosts } = target;
    if (options.history === true) {
      const { runHistory } = await import('./history-command.ts');
      return await runHistory(hosts, options, json);
    }
    const { server: queriedServer, response } = await queryAny(hosts);
    const name = formatHostPort(queriedServer);
    const print = (report: object, lines: readonly string[]): void => {
      process.stdout.write(`${json ? JSON.stringify(report, null, 2) : lines.join('\n')}\n`);
    };
    switch (response.kind) {
      case 'noResponse':
        throw new CommandError(noResponseText(hosts, response), ExitCode.notAsked);
      case 'srvr':
        print({ server: name, srvr: response.lines }, srvrStatusLines(name, response.lines));
        return ExitCode.notAsked;
      case 'boards': {
        const { boards } = response;
        const responses = await queryMembers(boards, queriedServer, 'all');
        const assessment = assess(boards, responses, Date.now());
        const [{ version, askedSid }, { status }] = [boards, assessment];
        const verdict = judge(assessment);
        const note = openNote(assessment.reports.views);
        const lines = statusLines(status, verdict, askedSid, facts, note);
        print(
          {
            server: name,
            version,
            askedSid,
            access: boards.access,
            ...status,
            findings: verdict.findings,
          },
          lines,
        );
        return EXIT_CODES[status.state];
      }
    }
  });
}
