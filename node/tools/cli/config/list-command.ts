/** `picket config list`: prints this board's settings without secrets, and who differs. */
import path from 'node:path';
import process from 'node:process';
import { hasTrait, isCompared } from '../../../common/config/keys/key-traits.ts';
import { readConfig, readConfigText } from '../../../common/config/load-config.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import { printable } from '../../../core/printable.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { describeUnfinished } from '../../management/board/undo-file.ts';
import { warn } from '../../management/command/report.ts';
import { runTool } from '../../management/command/tool-errors.ts';
import { describeOthers, type RunningServer, surveySettings } from './comparison.ts';
import { checkKey, isLocal, isSecret, showKey } from './key-rules.ts';

export interface ListOptions {
  readonly config: string;
  readonly json: boolean;
}

export function runList(options: ListOptions): Promise<number> {
  return runTool('config', async () => {
    const file = path.resolve(options.config);
    const text = readConfigText(file);
    const read = readConfig(text, { file });
    const { sid } = read.config;
    const servers = await surveySettings(read);
    const unfinished = describeUnfinished(file);
    if (unfinished !== undefined) warn(unfinished);
    const sharesHost = new Set(servers.map(({ host }) => host)).size < servers.length;
    const own = Array.from(read.settings.entries(), ([key]) => key);
    const keys = [...new Set([...own, ...servers.flatMap((it) => it.keys)])];
    const rows = keys.flatMap((key) => {
      const value = read.settings.text(key) ?? null;
      const isBoardLocal = isLocal(key, value) || (sharesHost && hasTrait(key, 'perServer'));
      const asked = servers.filter((it) => isCompared(key) && (it.sid === sid || !isBoardLocal));
      const sidsWith = (result: ReturnType<RunningServer['compare']>): number[] =>
        asked.filter((it) => it.compare(key) === result).map((it) => it.sid);
      const isHidden = value !== null && isSecret(key, value);
      const [differsOn, unknownOn] = [sidsWith('differs'), sidsWith('unknown')];
      if (value === null && differsOn.length === 0) return [];
      const shown = { key: showKey(key), value: isHidden ? null : value };
      return { ...shown, isHidden, isLocal: isBoardLocal, differsOn, unknownOn };
    });
    if (options.json) {
      const members = servers.map(({ sid, host }) => ({ sid, host }));
      const report = { file, sid, settings: rows, servers: members };
      process.stdout.write(`${JSON.stringify(report, null, 2)}\n`);
      return ExitCode.ok;
    }
    const lines = rows.flatMap(({ key, value, isHidden }) =>
      isHidden ? `${key}=(hidden)` : value === null ? [] : `${key}=${value}`,
    );
    const pending = servers.find((it) => it.sid === sid)?.pending;
    const shared = rows.filter((it) => !it.isLocal && isCompared(it.key));
    const isManaged = read.config.installation === 'ansible';
    const pasted = shared.flatMap(({ key, value, isHidden }) => {
      const isAccepted = attempt(() => checkKey(key, value === null, read) ?? true);
      if (unfinished || isManaged || isHidden || !isAccepted) return [];
      return [[key, value !== null && hasTrait(key, 'secretFile') ? '-' : value] as const];
    });
    const notes = describeOthers(
      servers.filter((it) => it.sid !== sid),
      shared.map(({ key }) => key),
      Object.fromEntries(pasted),
      'differing',
    );
    if (pending !== undefined)
      notes.unshift(`Not in effect until you run ${pending.command}: ${pending.keys.join(', ')}.`);
    if (notes.length > 0) lines.push('', ...notes);
    process.stdout.write(`${lines.map(printable).join('\n')}\n`);
    return ExitCode.ok;
  });
}
