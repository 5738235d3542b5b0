/** The state of the MQTT bridge. Only the leader publishes, so its report is preferred. */
import type { VNode } from 'preact';
import { type BridgeReport, describeRetained } from '../../../../../core/bridge-report.ts';
import { pluralize } from '../../../../../core/quantities.ts';
import type { BoardsResponse } from '../../api-types.ts';
import { toSentence } from '../parts/format.ts';

const LABELS: Readonly<Record<BridgeReport['state'], readonly [text: string, tone: string]>> = {
  publishing: ['Publishing', 'good'],
  standby: ['Standby', 'good'],
  resyncing: ['Resyncing', 'info'],
  connecting: ['Connecting', 'warn'],
  paused: ['Paused', 'bad'],
  disconnected: ['Disconnected', 'bad'],
};

export function BridgeCard({ view }: { readonly view: BoardsResponse }): VNode | null {
  const reports = view.boards.flatMap(({ sid, stats }) =>
    stats?.mqtt ? { sid, ...stats.mqtt } : [],
  );
  const reportOf = (sid: number | null) => reports.find((it) => it.sid === sid);
  const main = reportOf(view.leaderSid) ?? reportOf(view.askedSid) ?? reports[0];
  if (main === undefined) return null;
  const { sid, state, lag } = main;
  const [label, tone] = LABELS[state];
  const retained = describeRetained(main.retained);
  // Omit repeats of the main report's problem: an unreachable broker, say, affects all servers.
  const problems = [main, ...reports.filter(({ reason }) => reason !== main.reason)].filter(
    ({ reason }) => reason !== '',
  );
  const hasProblem = problems.length > 0 || main.retained?.state === 'diverged';
  return (
    <section class="card bridge" aria-label="MQTT bridge">
      <div class="bar">
        <h2>MQTT bridge</h2>
        <span class={`pill ${tone === 'good' && hasProblem ? 'warn' : tone}`}>{label}</span>
      </div>
      <p class="quiet">
        On server {sid}
        {lag !== null && ` · lag: ${lag === 0 ? 'none' : pluralize(lag, 'change')}`}
      </p>
      {retained !== '' && <p>{toSentence(retained)}</p>}
      {problems.map((it) => (
        <p key={it.sid}>
          {toSentence(`${it === main ? 'Problem' : `server ${it.sid}`}: ${it.reason}`)}
        </p>
      ))}
    </section>
  );
}
