/**
 * Scores that reduce the weight of an endpoint that has more errors or a higher latency than the others. Both compare
 * with what the others did in the same period, so requests that fail or are slow everywhere reduce no weight.
 */

/** Running sum of a measurement over all endpoints. */
export class Totals {
  count = 0;
  sum = 0;
}

/** Evidence that is put down to chance, in bits. An endpoint that is as good as the others has more in 1 of 64 cases. */
const toleratedBits = 6;
/** An endpoint that always fails keeps 2^-6 of its weight, so that its recovery is noticed. */
const halvingsMax = 6;
/** Lower bound for the error rate of the others. With it, a single error is tolerated. */
const errorRateMin = 1 / 64;
/** Error rate of the others from which no endpoint is a better choice. */
const errorRateOfOutage = 0.95;
/** A success after this many errors in a row is taken as a repair. */
const errorsOfOutage = 6;
/** Successes in a row after which an error is no longer recent. */
const successesOfWorking = 4;

/**
 * Tests whether an endpoint succeeds half as often as the others, with a cumulative sum of log-likelihood ratios (Page,
 * "Continuous Inspection Schemes", 1954). Each bit of evidence beyond the tolerance halves the weight.
 */
export class ErrorScore {
  readonly #others: MeanOfOthers;
  #bits = 0;
  #errorsInARow = 0;
  #successesInARow = successesOfWorking;

  constructor(totals: Totals) {
    this.#others = new MeanOfOthers(totals);
  }

  /** Factor for the weight, above 0 and up to 1. */
  get factor(): number {
    return this.#bits > toleratedBits ? 2 ** (toleratedBits - this.#bits) : 1;
  }

  /** Whether the endpoint has no recent error. */
  get isWorking(): boolean {
    return this.#successesInARow >= successesOfWorking;
  }

  succeeded(): void {
    const rate = this.#others.beside(0) ?? 0;
    if (this.#errorsInARow >= errorsOfOutage) this.reset();
    this.#errorsInARow = 0;
    this.#successesInARow++;
    // One bit, and more where successes are rare. Otherwise a weight that was reduced by chance would stay low for long.
    this.#bits = Math.max(0, this.#bits - 1 / (1 - Math.min(rate, errorRateOfOutage)));
  }

  /**
   * @param dominance - The failing weight divided by the rest, at least 1. A long series of errors reduces the weight that much further.
   * @param othersWork - Whether any endpoint has no recent error.
   */
  failed(dominance: number, othersWork: boolean): void {
    const meanRate = this.#others.beside(1) ?? 0;
    // If most requests go to broken endpoints, the mean hides those that work.
    const isBroken = othersWork && this.#errorsInARow >= errorsOfOutage;
    const rate = Math.max(errorRateMin, isBroken ? 0 : meanRate);
    const evidence = rate > errorRateOfOutage ? -1 : Math.log2((1 + rate) / (2 * rate));
    // Errors in a row are not independent: they may be one bad request that is repeated.
    const added = this.#errorsInARow > 0 ? Math.min(1, evidence) : evidence;
    const further = Math.min(Math.log2(dominance), Math.max(0, this.#errorsInARow - errorsOfOutage));
    const most = toleratedBits + halvingsMax + further;
    this.#bits = Math.max(0, Math.min(most, this.#bits + added));
    this.#errorsInARow++;
    this.#successesInARow = 0;
  }

  /** Restores the full weight, until the next error. */
  reset(): void {
    this.#bits = Math.min(this.#bits, toleratedBits);
  }
}

/** Added to each latency, so that differences of a few milliseconds have no effect. */
const noiseMs = 5;
/** Logarithm of the ratio of latencies up to which an endpoint keeps its weight. */
const toleratedLogRatio = Math.LN2;
/** A slow endpoint keeps 1/32 of its weight. */
const logRatioMax = toleratedLogRatio + Math.log(32) / 2;
/** Number of answers over which the ratio is averaged. */
const latencySamples = 8;
/** The same for each unit of variance of the logarithms, if that is more: a mix of cheap and expensive requests needs more answers. */
const samplesPerVariance = 32;

/**
 * The ratio r of an endpoint's latency to that of the others. Above 2, the weight is multiplied by (2 / r)². The mean is
 * geometric, because a few very long requests would dominate an arithmetic one.
 */
export class LatencyScore {
  readonly #others: MeanOfOthers;
  readonly #variance: MeanOfOthers;
  #previous: number | undefined;
  #logRatio = 0;

  constructor(totals: Totals, variances: Totals) {
    this.#variance = new MeanOfOthers(variances);
    this.#others = new MeanOfOthers(totals);
  }

  /** Factor for the weight, above 0 and up to 1. */
  get factor(): number {
    return this.#logRatio > toleratedLogRatio ? Math.exp(2 * (toleratedLogRatio - this.#logRatio)) : 1;
  }

  succeeded(latencyMs: number): void {
    const own = Math.log(latencyMs + noiseMs);
    // From successive answers of one endpoint, so that differences between endpoints are not taken for chance.
    const variance = this.#variance.beside((own - (this.#previous ?? own)) ** 2 / 2) ?? 0;
    // Long requests end last, so after each loss of weight an endpoint looks slower for a while. The margin covers that.
    const margin = Math.min(toleratedLogRatio, variance / 4);
    const sample = own - (this.#others.beside(own) ?? own) - margin;
    // An endpoint with a reduced weight gives fewer answers, and would otherwise take long to recover.
    const samples = Math.max(latencySamples, samplesPerVariance * variance * this.factor);
    this.#previous = own;
    this.#logRatio = Math.min(logRatioMax, this.#logRatio + (sample - this.#logRatio) / samples);
  }
}

/** Number of measurements of the other endpoints over which their mean is taken. */
const othersSamples = 24;

/** Moving average of the measurements of all endpoints but one, in constant time. */
class MeanOfOthers {
  readonly #totals: Totals;
  /** The totals after this endpoint's previous measurement. What was added since then is from the others. */
  #count = 0;
  #sum = 0;
  #samples = 0;
  #mean = 0;

  constructor(totals: Totals) {
    this.#totals = totals;
    this.#count = totals.count;
    this.#sum = totals.sum;
  }

  /** Records a measurement of this endpoint, and returns the mean of the others, if they have any. */
  beside(value: number): number | undefined {
    const totals = this.#totals;
    const added = totals.count - this.#count;
    if (added > 0) {
      this.#mean = (this.#mean * this.#samples + totals.sum - this.#sum) / (this.#samples + added);
      this.#samples = Math.min(othersSamples, this.#samples + added);
    }
    totals.count++;
    totals.sum += value;
    this.#count = totals.count;
    this.#sum = totals.sum;
    return this.#samples > 0 ? this.#mean : undefined;
  }
}
