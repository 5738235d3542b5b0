/** The files of deploy/monitoring, parsed. */
import { parse } from 'yaml';
import { readFile } from '../../../helpers/repository/source-files.ts';

export interface Rule {
  /** Absent in a recording rule. */
  readonly alert?: string;
  readonly expr: string;
  readonly for?: string;
  readonly annotations?: { readonly description: string; readonly runbook_url: string };
}

interface Dashboard {
  readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[];
  readonly templating: { readonly list: readonly { readonly query: string }[] };
}

export const RULES: readonly Rule[] = parse(readFile('deploy/monitoring/alerts.yml').text).groups[0]
  .rules;
export const ALERT_NAMES: readonly string[] = RULES.flatMap(({ alert }) => alert ?? []);

export const DASHBOARD: Dashboard = JSON.parse(readFile('deploy/monitoring/dashboard.json').text);
export const DASHBOARD_QUERIES: readonly string[] = DASHBOARD.panels.flatMap(({ targets }) =>
  targets.map(({ expr }) => expr),
);
