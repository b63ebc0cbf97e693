/**
 * The Prometheus metrics of a node or a proxy, on top of prom-client. Each metric is registered with a function that
 * reads its value. So hot paths and pure code only count in plain fields, which are read when /metrics is requested.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { collectDefaultMetrics, Counter, Gauge, Registry } from 'prom-client';
import { PROGRAM } from '#core/identity/versions.js';

/** A single number, or one number for each set of labels. An empty list omits the metric. */
export type MetricValue = number | readonly { readonly labels: Labels; readonly value: number }[];
export type Labels = Readonly<Record<string, string | number>>;

/** The counts of a histogram that other code has collected. */
export interface BucketReading {
  readonly labels: Labels;
  /** The count of each bucket, not cumulative. There is one more bucket than bounds. */
  readonly buckets: readonly number[];
  readonly sum: number;
}

/** Converts a reading to the samples of a Prometheus histogram, whose buckets are cumulative. */
function toSamples(name: string, bounds: readonly number[], reading: BucketReading) {
  const { labels, buckets, sum } = reading;
  let count = 0;
  const cumulative = buckets.map((bucket, index) => {
    count += bucket;
    const le = bounds[index] ?? '+Inf';
    return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: count };
  });
  return [
    ...cumulative,
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: count },
  ];
}

/**
 * How often the event loop's lag is measured. The default of 10 ms causes most of the work of an idle process. The
 * metrics `nodejs_eventloop_lag_*` include this interval: 1 s means no lag.
 */
const EVENT_LOOP_SAMPLE_MS = 1_000;

/** The commit from which an artefact was built. `tools/package/bundle.js` replaces this expression. */
const COMMIT = process.env.RELEVO_COMMIT ?? '';

/**
 * The pause after gathering the metrics is this multiple of the time that the gathering took,
 * but at most `PAUSE_MS_MAX`.
 */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 500;

export class Metrics {
  readonly #ownRegistry = new Registry();
  /** Metrics that other programs have too. They get no labels of ours, because tools such as etcdctl expect none. */
  readonly #standardRegistry = new Registry();
  readonly contentType: string = this.#ownRegistry.contentType;
  #gathering: Promise<string> | null = null;
  #pauseEndsAt = 0;

  /** `labels` are added to every metric whose name begins with `relevo_`, for example `{ node: 'ada' }`. */
  constructor(labels: Readonly<Record<string, string>>) {
    this.#ownRegistry.setDefaultLabels({ ...labels });
    collectDefaultMetrics({
      register: this.#standardRegistry,
      eventLoopMonitoringPrecision: EVENT_LOOP_SAMPLE_MS,
    });
    this.info(
      'relevo_build_info',
      'Always 1. The labels have the release, its commit if it is known, and the version of Node.js.',
      { release: PROGRAM.release, commit: COMMIT, nodejs: process.versions.node },
    );
  }

  /** Registers a value that only increases. `read` returns the total since the start. The name must end in `_total`. */
  counter(
    name: string,
    help: string,
    read: () => MetricValue,
    labelNames: readonly string[] = [],
  ): void {
    this.#add(Counter, name, help, read, labelNames);
  }

  gauge(
    name: string,
    help: string,
    read: () => MetricValue,
    labelNames: readonly string[] = [],
  ): void {
    this.#add(Gauge, name, help, read, labelNames);
  }

  /** Registers a gauge that is always 1, and has its information in its labels. */
  info(name: string, help: string, labels: Labels): void {
    this.gauge(name, help, () => [{ labels, value: 1 }], Object.keys(labels));
  }

  #add(
    MetricClass: typeof Counter | typeof Gauge,
    name: string,
    help: string,
    read: () => MetricValue,
    labelNames: readonly string[],
  ): void {
    const registers = [this.#chooseRegistry(name)];
    const metric: Counter | Gauge = new MetricClass({
      name,
      help,
      labelNames: [...labelNames],
      registers,
      collect() {
        // A counter has no `set`, so reset the metric and add the current total.
        metric.reset();
        // `reset` leaves a sample of 0 in a metric without labels. Remove that sample, so that an empty
        // list omits the metric.
        if (labelNames.length === 0) metric.remove({});
        const reading = read();
        if (typeof reading === 'number') metric.inc(reading);
        else for (const { labels, value } of reading) metric.inc({ ...labels }, value);
      },
    });
  }

  /**
   * Registers a histogram whose buckets the caller fills. `bounds` are their upper bounds,
   * and `read` returns the totals.
   */
  bucketed(
    name: string,
    help: string,
    bounds: readonly number[],
    labelNames: readonly string[],
    read: () => readonly BucketReading[],
  ): void {
    const registers = [this.#chooseRegistry(name)];
    // prom-client's histogram accepts only single observations. So a gauge returns the buckets from its
    // public method `get`.
    Object.assign(new Gauge({ name, help, labelNames, registers }), {
      get() {
        const values = read().flatMap((reading) => toSamples(name, bounds, reading));
        return { name, help, type: 'histogram', values };
      },
    });
  }

  /**
   * Returns the current metrics in Prometheus' text format. Gathering them takes milliseconds, and any client may
   * request them. So a pause follows each run, and all calls during the pause share the next result.
   */
  text(): Promise<string> {
    this.#gathering ??= this.#gather().finally(() => {
      this.#gathering = null;
    });
    return this.#gathering;
  }

  async #gather(): Promise<string> {
    await sleep(Math.max(0, this.#pauseEndsAt - performance.now()));
    const startedAt = performance.now();
    const texts = await Promise.all([
      this.#ownRegistry.metrics(),
      this.#standardRegistry.metrics(),
    ]);
    const now = performance.now();
    this.#pauseEndsAt = now + Math.min(PAUSE_MS_MAX, PAUSE_FACTOR * (now - startedAt));
    return texts.join('\n');
  }

  #chooseRegistry(name: string): Registry {
    return name.startsWith('relevo_') ? this.#ownRegistry : this.#standardRegistry;
  }
}
