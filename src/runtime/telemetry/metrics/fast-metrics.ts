/**
 * Metrics of what happens with every append and every call. An update adds to plain numbers, and
 * the text is made when the metrics are printed. An update in the library finds its numbers by a
 * hash of the labels, which takes twenty times as long.
 */

export type Labels = Readonly<Record<string, string>>;

/** One combination of labels. */
interface Series {
  /** The lines in the text format of Prometheus. */
  lines(name: string, labels: Labels): readonly string[];
}

/** One series of a counter or a gauge. The owner changes the value. */
export class NumberSeries implements Series {
  value = 0;

  lines(name: string, labels: Labels): readonly string[] {
    return [line(name, labels, this.value)];
  }
}

export class HistogramSeries implements Series {
  readonly #bounds: readonly number[];
  /** The number of values in each bucket, without those in smaller ones. The last has no bound. */
  readonly #counts: Float64Array;
  #sum = 0;

  /** @param bounds The inclusive upper bounds of the buckets, ascending. */
  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#counts = new Float64Array(bounds.length + 1);
  }

  /** A copy of the number of values in each bucket. The last bucket has no upper bound. */
  get counts(): readonly number[] {
    return [...this.#counts];
  }

  observe(value: number): void {
    let bucket = 0;
    while (bucket < this.#bounds.length && value > (this.#bounds[bucket] ?? 0)) bucket += 1;
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + 1;
    this.#sum += value;
  }

  lines(name: string, labels: Labels): readonly string[] {
    let count = 0;
    const buckets = [...this.#bounds.map(String), '+Inf'].map((le, bucket) => {
      count += this.#counts[bucket] ?? 0;
      return line(`${name}_bucket`, { le, ...labels }, count);
    });
    return [...buckets, line(`${name}_sum`, labels, this.#sum), line(`${name}_count`, labels, count)];
  }
}

/** A metric with all its series. */
export class FastMetric<S extends Series> {
  readonly #head: string;
  readonly #name: string;
  readonly #create: () => S;
  readonly #series: (readonly [Labels, S])[] = [];

  constructor(type: 'counter' | 'gauge' | 'histogram', name: string, help: string, create: () => S) {
    this.#head = `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`;
    this.#name = name;
    this.#create = create;
  }

  /**
   * Adds a series. To be called once for each combination of labels: the caller keeps the series.
   * Values of labels must not need escapes.
   */
  add(labels: Labels = {}): S {
    const series = this.#create();
    this.#series.push([labels, series]);
    return series;
  }

  get series(): readonly (readonly [Labels, S])[] {
    return this.#series;
  }

  /** The metric in the text format of Prometheus. */
  print(): string {
    return `${this.#head}${this.#series.flatMap(([labels, series]) => series.lines(this.#name, labels)).join('\n')}\n`;
  }
}

function line(name: string, labels: Labels, value: number): string {
  const pairs = Object.entries(labels).map(([key, text]) => `${key}="${text}"`);
  return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}`;
}
