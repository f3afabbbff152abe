/** Panel that runs concurrent clients, and shows whether their history is linearizable. */

import { checkHistory, type RegisterInput, register, type Verdict } from '@synod/linearizability';
import { useEffect, useState } from 'preact/hooks';
import { Checkbox } from '../components/fields.js';
import { StatusMark } from '../components/marks.js';
import { formatCount, formatLatency } from '../formatting.js';
import { type KeyValueRequest, type KeyValueResult, requestKey } from '../gateway/gateway-requests.js';
import { TrafficKeys } from './traffic-keys.js';
import { type ClientOperation, explainViolation, stepsMax, type Violation } from './violation.js';
import { ViolationPanel } from './violation-panel.js';

const verdicts = {
  none: { tone: 'unknown', label: 'Consistency test' },
  linearizable: { tone: 'good', label: 'Linearizable' },
  unknown: { tone: 'warning', label: 'Undecided: a check took too long' },
  'not linearizable': { tone: 'bad', label: 'Not linearizable' },
} as const;

const reportEveryMs = 250;

/** Outlasts the panel, because a deletion may have to wait for the cluster. */
const trafficKeys = new TrafficKeys(requestKey);
const deleteTrafficKeys = () => trafficKeys.deleteAll();

/** Panel with the clients. */
export function ClientsPanel() {
  const [isOn, setOn] = useState(false);
  const [isStale, setStale] = useState(false);
  const report = useTraffic([isOn, setOn], isStale);
  const verdict = report === undefined || report.succeeded === 0 ? 'none' : report.verdict;
  const { tone, label } = verdicts[verdict];
  return (
    <>
      <section class="panel is-clients" aria-label="Clients" data-history={verdict}>
        <div class={`status-line tone-${tone}`}>
          <StatusMark tone={tone} />
          <h2 aria-live="polite">{label}</h2>
          <p>
            {report === undefined
              ? 'Select “steady traffic” to run it with three clients.'
              : describeTraffic(report)}
          </p>
        </div>
        <div class="client-options">
          <Checkbox
            label="steady traffic"
            hint="Three clients write and read a key below demo/, about 25 times per second."
            state={[isOn, setOn]}
          />
          <Checkbox
            label="with stale reads"
            hint="Stale reads are not linearizable. Partition a node to see the check fail."
            state={[isStale, setStale]}
          />
        </div>
      </section>
      {report?.violation !== undefined && <ViolationPanel violation={report.violation} />}
    </>
  );
}

/** Runs the clients. A new report begins whenever they are started or the read consistency changes. */
function useTraffic(
  [isOn, setOn]: readonly [boolean, (isOn: boolean) => void],
  isStale: boolean,
): TrafficReport | undefined {
  const [report, setReport] = useState<TrafficReport>();
  useEffect(() => {
    if (!isOn) return;
    const stopping = new AbortController();
    let newest: TrafficReport | undefined;
    const timer = setInterval(() => setReport(newest), reportEveryMs);
    const traffic = new SteadyTraffic({
      consistency: isStale ? 'stale' : 'linearizable',
      request: requestKey,
      keys: trafficKeys,
      onReport: (next) => {
        newest = next;
      },
    });
    // A page that is left cannot wait for its clients. It stays stopped if the user returns, because its keys are gone.
    const leave = () => {
      stopping.abort();
      setOn(false);
    };
    addEventListener('pagehide', leave, { signal: stopping.signal });
    addEventListener('pagehide', deleteTrafficKeys);
    void traffic.run(stopping.signal);
    return () => {
      stopping.abort();
      clearInterval(timer);
      setReport(newest);
    };
  }, [isOn, isStale]);
  return report;
}

function describeTraffic(report: TrafficReport): string {
  const failed = report.failed === 0 ? '' : ` · ${formatCount(report.failed)} failed`;
  return `Clients: ${formatCount(report.succeeded)} ok${failed} · longest gap ${formatLatency(report.longestGapMs)}`;
}

/** Results since the clients were started. */
export interface TrafficReport {
  succeeded: number;
  failed: number;
  /** Longest time without a successful write. */
  longestGapMs: number;
  /** The worst verdict of all histories. */
  verdict: Verdict;
  /** The first answer that made a history non-linearizable. */
  violation?: Violation | undefined;
}

/** Options of {@link SteadyTraffic}. */
export interface TrafficOptions {
  readonly consistency: 'linearizable' | 'stale';
  readonly request: (request: KeyValueRequest) => Promise<KeyValueResult>;
  /** Deletes the keys that the clients no longer use. */
  readonly keys: TrafficKeys;
  /** Called after each response. */
  readonly onReport: (report: TrafficReport) => void;
}

/** The requests for one key. */
interface Round {
  readonly key: string;
  readonly history: Map<number, ClientOperation>;
  started: number;
  pending: number;
}

/**
 * Browsers open at most six connections per host. Three clients leave enough for the rest of the page, even while all
 * three wait for a response.
 */
const clients = 3;
const pauseMs = 100;
const requestsPerKey = 100;

/**
 * Concurrent clients that write and read one key, and check after each response that their history is linearizable.
 *
 * They move to a new key after a fixed number of requests and delete the old one. So each history stays short, and a
 * write with an unknown outcome cannot affect a later history.
 */
export class SteadyTraffic {
  readonly #options: TrafficOptions;
  readonly #report: TrafficReport = { succeeded: 0, failed: 0, longestGapMs: 0, verdict: 'linearizable' };
  #round = newRound();
  #writtenAtMs = performance.now();

  constructor(options: TrafficOptions) {
    this.#options = options;
  }

  /** Sends requests until the signal is aborted. Resolves when the last one has ended. */
  async run(signal: AbortSignal): Promise<void> {
    const client = async (process: number): Promise<void> => {
      for (let turn = process; !signal.aborted; turn += 1) {
        await this.#send(process, turn % 3 === 0);
        if (!signal.aborted) this.#options.onReport({ ...this.#report });
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
      }
    };
    await Promise.all(Array.from({ length: clients }, (_, process) => client(process)));
    this.#options.keys.discard(this.#round.key);
  }

  async #send(process: number, isWrite: boolean): Promise<void> {
    const { request, consistency, keys } = this.#options;
    const round = this.#round;
    const { key, history } = round;
    const id = ++round.started;
    if (id === requestsPerKey) this.#round = newRound();
    const value = String(id);
    const input: RegisterInput = isWrite ? { type: 'write', value } : { type: 'read' };
    const call = {
      process: process + 1,
      input,
      output: undefined,
      calledAt: performance.now(),
      returnedAt: Number.POSITIVE_INFINITY,
    };
    // Record a write before sending it, because another client can read the value before the write returns.
    if (isWrite) {
      history.set(id, call);
      keys.add(key);
    }
    round.pending += 1;
    const result = await request(
      isWrite ? { operation: 'put', key, value } : { operation: 'get', key, consistency },
    );
    round.pending -= 1;
    if (result.type !== 'problem')
      history.set(id, {
        ...call,
        output: result.type === 'done' ? result.value : null,
        returnedAt: performance.now(),
        node: result.node,
      });
    else if (result.effect === 'none') history.delete(id);
    this.#count(isWrite, result.type !== 'problem');
    this.#check(round);
    if (round !== this.#round && round.pending === 0) keys.discard(key);
  }

  #count(isWrite: boolean, hasSucceeded: boolean): void {
    const report = this.#report;
    report[hasSucceeded ? 'succeeded' : 'failed'] += 1;
    report.longestGapMs = Math.max(report.longestGapMs, performance.now() - this.#writtenAtMs);
    if (isWrite && hasSucceeded) this.#writtenAtMs = performance.now();
  }

  #check({ key, history }: Round): void {
    const report = this.#report;
    if (report.verdict === 'not linearizable') return;
    const result = checkHistory(register(), [...history.values()], { stepsMax });
    if (result.verdict !== 'linearizable') report.verdict = result.verdict;
    report.violation = explainViolation(key, result);
  }
}

function newRound(): Round {
  return {
    key: `demo/${Math.random().toString(36).slice(2, 10)}`,
    history: new Map(),
    started: 0,
    pending: 0,
  };
}
