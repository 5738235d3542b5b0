/** Validates the options of `picket lab run` and builds the command line that repeats a run. */

import { shellQuote } from '../../../common/formats/shell-quote.ts';
import type { BoardKind, OperatorPrompt, RealOptions } from '../../lab/boards/boards.ts';
import { LAB_ZNODE } from '../../lab/run/lab-tree.ts';
import { picketInvocation } from '../../management/command/invocation.ts';
import {
  type ConnectionOptions,
  connectionOptions,
} from '../../management/connection/connection-options.ts';

export interface LabRunOptions extends ConnectionOptions {
  readonly all: boolean;
  readonly boards: BoardKind;
  readonly seed?: number;
  /** The directory or tarball of another Picket version. */
  readonly other?: string;
  readonly reports: string;
  /** The timeout for an election or a board start, in milliseconds. */
  readonly patience?: number;
  readonly json: boolean;
  readonly inventory?: string;
  readonly addresses?: string;
  readonly power?: string;
  readonly allowData?: boolean;
}

const REAL_ONLY = ['inventory', 'addresses', 'power'] as const;

export function validateRunOptions(
  names: readonly string[],
  options: LabRunOptions,
): string | undefined {
  const { all, boards, inventory, addresses } = options;
  const lab = `${picketInvocation()} lab`;
  if (all && names.length > 0) return 'Use either --all or scenario names, not both.';
  if (!all && names.length === 0)
    return `Specify a scenario: ${lab} run leader-unplugged\nTo list the scenarios: ${lab} list`;
  if (boards !== 'real') {
    const option = options.allowData
      ? 'allow-data'
      : REAL_ONLY.find((name) => options[name] !== undefined);
    return option && `--${option} is only for real boards; add --boards real to use them.`;
  }
  if (all) return '--all is not allowed on real boards; list the scenarios by name.';
  if ((inventory === undefined) === (addresses === undefined))
    return 'Specify the real boards with either --inventory or --addresses.';
  return undefined;
}

/** The default is longer for real boards, which have to boot. */
export function waitTimeoutMsOf({ patience, boards }: LabRunOptions): number {
  return patience ?? (boards === 'real' ? 300_000 : 60_000);
}

export function buildRealOptions(
  { boards, inventory, addresses = '', power, allowData }: LabRunOptions,
  ask: OperatorPrompt,
  access?: RealOptions['access'],
): RealOptions | undefined {
  if (boards !== 'real') return undefined;
  return {
    from: inventory === undefined ? { addresses } : { inventory },
    switching: power === undefined ? { ask } : { powerConfig: power },
    labZnode: LAB_ZNODE,
    allowsData: allowData,
    access,
  };
}

export function repeatCommand(name: string, seed: number, options: LabRunOptions): string {
  const args = ['lab', 'run', name, '--seed', `${seed}`];
  if (options.boards !== 'processes') args.push('--boards', options.boards);
  if (options.patience !== undefined) args.push('--patience', `${options.patience / 1000}s`);
  for (const option of ['other', ...REAL_ONLY] as const) {
    const value = options[option];
    if (value !== undefined) args.push(`--${option}`, value);
  }
  if (options.allowData) args.push('--allow-data');
  const given = new Map(options.boards === 'real' ? Object.entries(options) : []);
  for (const option of connectionOptions(['tls', 'login'])) {
    const value = given.get(option.attributeName());
    if (value) args.push(`--${option.name()}`, ...(option.required ? [value] : []));
  }
  return [picketInvocation(), ...args.map(shellQuote)].join(' ');
}
