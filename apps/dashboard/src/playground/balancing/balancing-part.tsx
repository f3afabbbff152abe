/** The playground's tab on load balancing: four strategies side by side, with servers that the user adjusts. */
import { Figures } from '../../components/containers.js';
import { Checkbox, Slider } from '../../components/fields.js';
import { TimeChart } from '../../components/time-chart.js';
import { TrafficReason } from '../../components/traffic-reason.js';
import { formatLatency, formatPercent } from '../../formatting.js';
import { chartSeconds, useAnimation } from '../animation.js';
import { Legend } from '../legend.js';
import { type Client, type Request, type Server, type Statistics, statisticsMs, Traffic } from './traffic.js';

/** Time span of a `Strip`, the small chart that draws a server's latest requests as bars. */
const stripMs = 1000;
/** The latency at which a request's bar reaches the full height of the strip. */
const barMsMax = 150;
const legend = { data: 'a request, as high as its latency', failure: 'a failed request' };

/** Renders the tab: the settings of the servers, a panel for each strategy, and the charts. */
export function BalancingPart() {
  const { model, change, controls } = useAnimation('balancing', () => new Traffic(), 0.25);
  const { settings, clients, nowMs } = model;
  return (
    <>
      <p class="introduction">
        Four balancers get the same 100 requests per second; at first, server C is slow and D fails half of
        its requests. Round robin and weighted round robin keep their shares, while least request and the
        default move traffic away from both. Repair the servers, change a weight or take a server down, and
        watch the shares.
      </p>
      {controls}
      <div class="columns is-four is-servers">
        {settings.map((server) => (
          <ServerSettings
            key={server.id}
            server={server}
            change={(changed) => change(settings.map((each) => (each === server ? changed : each)))}
          />
        ))}
      </div>
      <div class="columns is-four">
        {clients.map((client) => (
          <StrategyPanel key={client.name} client={client} nowMs={nowMs} />
        ))}
      </div>
      <Legend labels={legend} note={`Figures are of the last ${statisticsMs / 1000} s`} />
      <Charts clients={clients} />
    </>
  );
}

function ServerSettings({
  server,
  change,
}: {
  readonly server: Server;
  readonly change: (to: Server) => void;
}) {
  const stateOf = <Name extends keyof Server>(name: Name) =>
    [server[name], (value: Server[Name]) => change({ ...server, [name]: value })] as const;
  return (
    <section class="panel" aria-label={`Server ${server.id}`}>
      <div class="panel-head">
        <h2>Server {server.id}</h2>
        <Checkbox label="down" state={stateOf('isDown')} />
      </div>
      <Slider label="Weight" options={[1, 2, 3, 4, 5]} state={stateOf('weight')} />
      <Slider
        label="Latency"
        options={[10, 20, 40, 80, 120, 200, 400]}
        textOf={(ms) => `${ms} ms`}
        state={stateOf('serviceMs')}
      />
      <Slider
        label="Errors"
        options={[0, 0.1, 0.25, 0.5, 0.75, 1]}
        textOf={formatPercent}
        state={stateOf('errorRate')}
      />
    </section>
  );
}

function StrategyPanel({ client, nowMs }: { readonly client: Client; readonly nowMs: number }) {
  const { name, balancer, requests, samples } = client;
  const { shares = {}, failedShare = 0, meanMs, p99Ms } = samples.at(-1) ?? {};
  const recent = requests.filter(({ startMs }) => startMs > nowMs - stripMs);
  const latency = (ms: number | undefined) => (ms === undefined ? '–' : `${Math.round(ms)} ms`);
  return (
    <section class="panel" aria-label={name}>
      <h2>{name}</h2>
      <ul class="strips">
        {balancer.status().map(({ endpoint: { id }, reason }) => (
          <li key={id}>
            <b>{id}</b>
            <Strip requests={recent.filter(({ server }) => server === id)} nowMs={nowMs} />
            <span>
              {formatPercent(shares[id] ?? 0)}
              <span class="share-bar" style={{ '--share': `${100 * (shares[id] ?? 0)}%` }} />
            </span>
            <TrafficReason text={reason} />
          </li>
        ))}
      </ul>
      <Figures values={{ Failed: formatPercent(failedShare), Mean: latency(meanMs), p99: latency(p99Ms) }} />
    </section>
  );
}

/** Draws a server's latest requests. Each bar enters at the right and grows until its request is answered. */
function Strip({ requests, nowMs }: { readonly requests: readonly Request[]; readonly nowMs: number }) {
  const x = ({ startMs }: Request) => startMs - nowMs + stripMs;
  const bars = requests
    .filter(({ result }) => result === 'success')
    .map((request) => `M${x(request)} ${barMsMax}v${request.startMs - Math.min(nowMs, request.endMs)}`);
  const dots = requests
    .filter(({ result }) => result !== 'success')
    .map((request) => `M${x(request)} ${barMsMax / 2}v.01`);
  return (
    <svg viewBox={`0 0 ${stripMs} ${barMsMax}`} preserveAspectRatio="none" aria-hidden="true">
      <path class="is-data" d={bars.join('')} />
      <path class="is-failure" d={dots.join('')} />
    </svg>
  );
}

function Charts({ clients }: { readonly clients: readonly Client[] }) {
  const seconds = clients[0]?.samples.map(({ atMs }) => atMs / 1000) ?? [];
  const axis = { seconds, spanSeconds: chartSeconds, isSimulated: true };
  const linesOf = (pointOf: (sample: Statistics) => number | null) =>
    clients.map(({ name, samples }) => ({ label: name, points: samples.map(pointOf) }));
  return (
    <section class="panel" aria-label="Charts">
      <div class="charts is-pair is-strategies">
        <TimeChart
          {...axis}
          title="Mean latency"
          unit="ms, of successful requests"
          format={formatLatency}
          lines={linesOf(({ meanMs }) => meanMs ?? null)}
        />
        <TimeChart
          {...axis}
          title="Failed requests"
          unit="%"
          format={(percent) => formatPercent(percent / 100)}
          lines={linesOf(({ failedShare }) => 100 * failedShare)}
        />
      </div>
    </section>
  );
}
