/** A real Prometheus with the shipped configuration and rules, whose delays last seconds. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { parse, stringify } from 'yaml';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { readFile } from '../../../helpers/repository/source-files.ts';
import { Program } from '../../../helpers/system/processes.ts';
import { RULES } from './rules.ts';

export interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [seconds: number, value: string];
}

export interface Alert {
  readonly labels: { readonly alertname: string; readonly instance?: string };
  readonly annotations: { readonly summary: string };
  readonly state: 'pending' | 'firing';
}

export class Prometheus {
  private readonly dir: string;
  private readonly address: string;
  private readonly program: Program;

  static async start(dir: string): Promise<Prometheus> {
    const [port = 0] = await claimPorts(1);
    const prometheus = new Prometheus(dir, `127.0.0.1:${port}`);
    await prometheus.program.waitFor(/Server is ready to receive web requests/, 240_000);
    return prometheus;
  }

  private constructor(dir: string, address: string) {
    this.dir = dir;
    this.address = address;
    const rules = RULES.map((rule) => ({
      ...rule,
      expr: rule.expr.replaceAll('[10m]', '[15s]'),
      ...(rule.alert === undefined ? {} : { for: '3s' }),
    }));
    this.write('alerts.yml', { groups: [{ name: 'picket', rules }] });
    const config = parse(readFile('deploy/monitoring/prometheus.yml').text);
    config.global = { scrape_interval: '3s', evaluation_interval: '1s' };
    const [{ job_name }] = config.scrape_configs;
    config.scrape_configs = [{ job_name, file_sd_configs: [{ files: ['targets.yml'] }] }];
    this.write('prometheus.yml', config);
    this.setTargets([]);
    this.program = new Program('prometheus', [
      `--config.file=${dir}/prometheus.yml`,
      `--storage.tsdb.path=${dir}/tsdb`,
      `--web.listen-address=${address}`,
    ]);
  }

  setTargets(targets: readonly string[]): void {
    this.write('targets.yml', [{ targets }]);
  }

  async alerts(): Promise<Alert[]> {
    return (await this.get<{ alerts: Alert[] }>('alerts')).alerts;
  }

  async query(query: string): Promise<Sample[]> {
    return (await this.get<{ result: Sample[] }>(`query?${new URLSearchParams({ query })}`)).result;
  }

  async stop(): Promise<void> {
    await this.program.stop();
  }

  private async get<Data>(route: string): Promise<Data> {
    const response = await fetch(`http://${this.address}/api/v1/${route}`);
    const text = await response.text();
    assert.equal(response.status, 200, text);
    return JSON.parse(text).data;
  }

  /** Atomically, because Prometheus watches the targets. */
  private write(name: string, content: unknown): void {
    const file = path.join(this.dir, name);
    fs.writeFileSync(`${file}.new`, stringify(content));
    fs.renameSync(`${file}.new`, file);
  }
}
