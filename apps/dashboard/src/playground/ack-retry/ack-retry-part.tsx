/**
 * The playground's tab on acknowledgements and retransmission. It shows the packets on a simulated link that the
 * user adjusts, and charts of the sender's congestion window and goodput.
 */
import { Figures, Panel } from '../../components/containers.js';
import { Slider } from '../../components/fields.js';
import { TimeChart } from '../../components/time-chart.js';
import { formatCount, formatLatency, formatPercent } from '../../formatting.js';
import { chartSeconds, useAnimation } from '../animation.js';
import { Legend } from '../legend.js';
import { type Link, type Packet, queuePackets, Transfer } from './transfer.js';

const legend = {
  data: 'block',
  retransmission: 'retransmission',
  acknowledgement: 'acknowledgement',
  failure: 'lost',
  corrupted: 'corrupted',
};
const shares = [0, 0.01, 0.02, 0.05, 0.1, 0.2, 0.3];
const formatMbit = (mbit: number) => `${Number(mbit.toFixed(2))} Mbit/s`;

/** Renders the tab: the settings of the link, the packets in flight, and the charts. */
export function AckRetryPart() {
  const { model, change, controls } = useAnimation('ack-retry', () => new Transfer(), 0.25);
  const { settings, counts } = model;
  const stateOf = (name: keyof Link) =>
    [settings[name], (value: number) => change({ ...settings, [name]: value })] as const;
  const { retransmitted, smoothedRoundTripMs = 0 } = model.sender.status();
  return (
    <>
      <p class="introduction">
        A sender transfers blocks over a link that it knows nothing about, and sends lost ones again. Change
        the rate or the delay, and see the window follow what the link can hold. A longer delay looks like a
        queue at first, so the window shrinks for about ten seconds before it grows. Raise the loss to 10 %:
        the goodput stays close to the link’s rate, because the sender does not take random loss for
        congestion. A corrupted packet has one flipped bit: its CRC-32C catches that, so the block is not
        acknowledged, and is sent again.
      </p>
      {controls}
      <Panel name="transfer" title="Link">
        <div class="columns is-settings">
          <Slider label="Rate" options={[0.5, 1, 2, 5, 10]} textOf={formatMbit} state={stateOf('mbit')} />
          <Slider
            label="Delay, one way"
            options={[10, 25, 50, 100, 200, 300]}
            textOf={(ms) => `${ms} ms`}
            state={stateOf('delayMs')}
          />
          <Slider label="Loss" options={shares} textOf={formatPercent} state={stateOf('loss')} />
          <Slider label="Corruption" options={shares} textOf={formatPercent} state={stateOf('corruption')} />
        </div>
        <Wire transfer={model} />
        <Legend labels={legend} />
        <Figures
          values={{
            'Blocks delivered': formatCount(model.receiver.status().delivered),
            'Packets lost': formatCount(counts.lost),
            'Packets corrupted': formatCount(counts.corrupted),
            'Caught by checksum': formatCount(model.caught),
            'Caught and resent': formatCount(counts.sentAgain),
            'Queue overflows': formatCount(counts.overflowed),
            Retransmissions: formatCount(retransmitted),
            'Round trip': formatLatency(smoothedRoundTripMs),
          }}
        />
      </Panel>
      <Charts transfer={model} />
    </>
  );
}

/**
 * Draws the sender, the receiver and the packets between them. All packets of one kind share a single SVG path, because
 * there can be hundreds.
 */
function Wire({ transfer }: { readonly transfer: Transfer }) {
  const { nowMs, queued, toReceiver, toSender } = transfer;
  const marks = [...toReceiver, ...toSender].flatMap((packet) => markOf(packet, nowMs) ?? []);
  return (
    <div class="wire">
      <p>
        <b>Sender</b>
        <span>{queued} in the queue</span>
        <span class="share-bar" style={{ '--share': `${(100 * queued) / queuePackets}%` }} />
      </p>
      <svg viewBox="0 0 100 100" preserveAspectRatio="none" role="img" aria-label="Packets in flight">
        <path class="is-track" d="M0 30H100M0 78H100" />
        {Object.keys(legend).map((kind) => (
          <path
            key={kind}
            class={`is-${kind}`}
            d={marks.flatMap((mark) => (mark.kind === kind ? mark.path : [])).join('')}
          />
        ))}
      </svg>
      <p>
        <b>Receiver</b>
        <span>{transfer.receiver.status().heldBlocks} out of order</span>
      </p>
    </div>
  );
}

/** Returns how a packet is drawn, or `undefined` while it is in the queue. Halfway, it may fall off the link or be corrupted. */
function markOf({ kind, leavesMs, arrivesMs, isLost, isCorrupted }: Packet, nowMs: number) {
  const progress = (nowMs - leavesMs) / (arrivesMs - leavesMs);
  if (progress < 0) return undefined;
  const fall = isLost ? Math.max(0, progress - 0.5) : 0;
  const way = 100 * (progress - fall);
  const isBack = kind === 'acknowledgement';
  const x = (isBack ? 100 - way : way).toFixed(2);
  const y = isBack ? 78 : 30;
  if (fall > 0) return { kind: 'failure', path: `M${x} ${y + 60 * fall}v.01` };
  if (isCorrupted && progress > 0.5) return { kind: 'corrupted', path: `M${x} ${y - 9}v18` };
  const length = { data: 18, retransmission: 34, acknowledgement: 0.01 }[kind];
  return { kind, path: `M${x} ${y - length / 2}v${length}` };
}

function Charts({ transfer: { samples } }: { readonly transfer: Transfer }) {
  const axis = {
    seconds: samples.map(({ atMs }) => atMs / 1000),
    spanSeconds: chartSeconds,
    isSimulated: true,
  };
  const linesOf = (names: Readonly<Record<string, keyof Transfer['samples'][number]>>) =>
    Object.entries(names).map(([label, name]) => ({ label, points: samples.map((sample) => sample[name]) }));
  return (
    <section class="panel" aria-label="Charts">
      <div class="charts is-pair">
        <TimeChart
          {...axis}
          title="Goodput"
          unit="Mbit/s of new payload, over one second"
          format={formatMbit}
          lines={linesOf({ goodput: 'goodputMbit', 'link’s rate': 'linkMbit' })}
        />
        <TimeChart
          {...axis}
          title="Window"
          unit="blocks"
          format={formatCount}
          lines={linesOf({ window: 'window', 'link holds': 'capacity', 'in flight': 'inFlight' })}
        />
      </div>
    </section>
  );
}
