import { equal } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { ChildProgram, temporaryDirectory } from '../../processes/broker_process.ts';
import { freePort } from '../../processes/kafka_process.ts';
import { readText } from '../../project/source_files.ts';
import { operationsProgram } from '../operations_programs.ts';
import { rulesFile } from './files.ts';

export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

interface Login {
  readonly username: string;
  readonly password: string;
}

/** A real Prometheus on loopback, with the configuration of `deploy/monitoring`, but with other targets and faster. */
export class Prometheus extends ChildProgram {
  #address = '';

  static async start(targets: readonly string[], login: Login): Promise<Prometheus> {
    const config = parse(readText('deploy/monitoring/prometheus.yml')) as {
      global: object;
      rule_files: string[];
      scrape_configs: [
        { scrape_interval: string; basic_auth: Login; static_configs: [{ targets: readonly string[] }] },
      ];
    };
    config.global = { evaluation_interval: '1s' };
    config.scrape_configs[0].scrape_interval = '1s';
    config.rule_files = [rulesFile];
    config.scrape_configs[0].static_configs[0].targets = targets;
    config.scrape_configs[0].basic_auth = login;
    const directory = temporaryDirectory();
    writeFileSync(join(directory, 'prometheus.yml'), stringify(config));
    const address = `127.0.0.1:${await freePort()}`;
    const prometheus = new Prometheus({
      program: operationsProgram('prometheus').path,
      arguments: ['--config.file=prometheus.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`],
      directory,
      environment: {},
    });
    prometheus.#address = address;
    prometheus.removeLater(directory);
    await prometheus.line(/Server is ready to receive web requests/);
    return prometheus;
  }

  /** Returns the present samples of a query. Those that are not a number are left out, as a graph leaves them out. */
  async query(query: string): Promise<Sample[]> {
    const response = await fetch(`http://${this.#address}/api/v1/query?query=${encodeURIComponent(query)}`);
    const { error, data } = (await response.json()) as {
      error?: string;
      data: { result: { metric: Sample['labels']; value: [number, string] }[] };
    };
    equal(error, undefined, `${query}: ${error}`);
    return data.result
      .map(({ metric, value }) => ({ labels: metric, value: Number(value[1]) }))
      .filter(({ value }) => !Number.isNaN(value));
  }
}
