/** Samples the memory of processes that have limits: what the kernel counts, and the parts that their metrics name. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import type { System } from '../systems/system.js';

const SAMPLE_MS = 50;
const SCRAPE_MS = 2_000;
const MIB = 1024 * 1024;
const PART =
  /^(?:relevo|etcd_mvcc|etcd_server)_(memory_budget|memory_used|client_memory|db_total_size|quota_backend|history|heap_used|heap_live)(?:_in)?_bytes(\S*) (\S+)$/gm;
const TOTAL = 'all anonymous memory';

export class MemoryMonitor {
  readonly #system: System;
  /** In MiB, by part and then by process. */
  readonly #peaks = new Map<string, Map<string, number>>();
  readonly #timers = [
    setInterval(() => this.#sample(), SAMPLE_MS),
    setInterval(() => this.#scrapeAll(), SCRAPE_MS),
  ];

  /** Until `stop`, it appends the samples to `memory.jsonl`, which shows what grew before a process was killed. */
  constructor(system: System) {
    this.#system = system;
  }

  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  /** The peaks in Markdown. Each part has its own peak, so the parts do not add up. */
  table(): string {
    const names = [...this.#system.hardware.groups.keys()];
    const groups = [...this.#system.hardware.groups.values()];
    const rows = [
      ['peak, MiB', ...names],
      ['---', ...names.map(() => '--:')],
      ...[...this.#peaks.keys()]
        .sort()
        .map((part) => [part, ...names.map((name) => this.#peaks.get(part)?.get(name) ?? '-')]),
      ['killed for memory', ...groups.map(({ kills }) => kills)],
      ['throttled, %', ...groups.map((group) => Math.round(100 * (group.throttledShare || 0)))],
    ];
    return rows.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
  }

  #sample(): void {
    for (const [name, group] of this.#system.hardware.groups)
      this.#record(name, TOTAL, group.anonymousBytes);
  }

  #scrapeAll(): void {
    const { nodes, proxies } = this.#system.cluster;
    // A process that starts or was killed does not answer.
    for (const { name, httpPort } of [...nodes, ...proxies])
      this.#scrape(name, httpPort).catch(() => undefined);
  }

  async #scrape(name: string, httpPort: number): Promise<void> {
    const { directory, groups } = this.#system.hardware;
    const text = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
    const sample: Record<string, string | number> = { time: new Date().toISOString(), name };
    sample[TOTAL] = this.#record(name, TOTAL, groups.get(name)?.anonymousBytes ?? 0);
    for (const [, metric = '', labels = '', bytes] of text.matchAll(PART)) {
      const part = `${metric} ${/(?:part|use)="([^"]+)"/.exec(labels)?.[1] ?? ''}`.trim();
      sample[part] = this.#record(name, part, Number(bytes));
    }
    appendFileSync(join(directory, 'memory.jsonl'), `${JSON.stringify(sample)}\n`);
  }

  /** Returns the value in MiB. */
  #record(name: string, part: string, bytes: number): number {
    const mib = Math.round(bytes / MIB) || 0;
    const peaks = this.#peaks.get(part) ?? new Map<string, number>();
    this.#peaks.set(part, peaks.set(name, Math.max(mib, peaks.get(name) ?? 0)));
    return mib;
  }
}
