/** The playground's checksum tab. Compares a sum modulo a prime with CRC-32C, on a message that the user damages. */
import { Figures, Panel, Table } from '../../components/containers.js';
import { Select, TextField } from '../../components/fields.js';
import { useKeptState } from '../../components/kept-state.js';
import { StatusMark } from '../../components/marks.js';
import { formatCount } from '../../formatting.js';
import { applyDamage, type Check, check, countMisses, type Damage, damages } from './damage.js';

const primes = [7, 251, 65_521];
const verdicts = {
  intact: { tone: 'unknown', text: 'nothing to detect' },
  detected: { tone: 'good', text: 'detects the damage' },
  missed: { tone: 'bad', text: 'misses the damage' },
} as const;

/** Renders the checksum tab. */
export function ChecksumsPart() {
  const [text, setText] = useKeptState('checksum text', () => 'Pay 1900 to Alice');
  const [prime, setPrime] = useKeptState('checksum prime', () => 251);
  const [position, setPosition] = useKeptState('damage position', () => 4);
  const [damage, setDamage] = useKeptState('damage', () => damages[0]);
  /** The received message, once the user has flipped its bits by hand. */
  const [edited, setEdited] = useKeptState<Uint8Array | undefined>('damaged bytes', () => undefined);
  const sent = new TextEncoder().encode(text);
  const received = edited ?? applyDamage(sent, damage, position);
  const at = Math.min(position, received.length - 1);
  const { sum, crc } = check(sent, received, prime);
  function choose(next: Damage, nextText = text): void {
    setDamage(next);
    setText(nextText);
    setEdited(undefined);
  }
  return (
    <>
      <p class="introduction">
        A receiver detects damage if the checksum of what it received differs from the one that was sent.
        Choose a kind of damage and its position, or flip bits yourself. The sum modulo a prime misses changes
        that cancel out, while CRC-32C misses only one random error in four billion.
      </p>
      <div class="toolbar choices">
        {damages.map((each) => (
          <button
            key={each.title}
            type="button"
            aria-current={!edited && each === damage}
            onClick={() => choose(each)}
          >
            {each.title}
          </button>
        ))}
        <button type="button" aria-current={edited !== undefined} onClick={() => setEdited(sent)}>
          By hand
        </button>
      </div>
      <div class="columns is-checksums">
        <Panel name="message" title="Message" note="Select a received byte to choose the position">
          <div class="try">
            <TextField label="Text" maxLength={40} state={[text, (next) => choose(damage, next)]} />
          </div>
          <Bytes sent={sent} received={received} state={[at, setPosition]} />
          <Bits bytes={received} at={at} change={setEdited} />
          <div class="columns" aria-live="polite">
            <Verdict name={`Sum modulo ${formatCount(prime)}`} {...sum} format={String} />
            <Verdict name="CRC-32C" {...crc} format={(value) => hex(value, 8)} />
          </div>
          <p class="facts">
            {edited
              ? 'Select a byte and flip its bits. Can you find damage that only one checksum detects?'
              : damage.text}
          </p>
        </Panel>
        <MissesPanel sent={sent} state={[prime, setPrime]} />
      </div>
    </>
  );
}

type NumberState = readonly [number, (value: number) => void];

/** Shows the bytes in pairs: the sent byte above, and the received byte below. */
function Bytes(properties: { sent: Uint8Array; received: Uint8Array; state: NumberState }) {
  const {
    sent,
    received,
    state: [selected, select],
  } = properties;
  return (
    <fieldset class="bytes">
      <legend>Bytes: sent above, received below</legend>
      {[...received].map((byte, at) => (
        <label key={at} class={byte === sent[at] ? '' : 'is-damaged'}>
          <Byte value={sent[at]} />
          <Byte value={byte} />
          <input
            type="radio"
            name="position"
            aria-label={`Byte ${at + 1}: ${hex(byte, 2)}${byte === sent[at] ? '' : ', damaged'}`}
            checked={at === selected}
            onChange={() => select(at)}
          />
        </label>
      ))}
    </fieldset>
  );
}

function Byte({ value }: { readonly value: number | undefined }) {
  if (value === undefined) return <span />;
  const isPrintable = value >= 0x20 && value < 0x7f;
  return (
    <span>
      <b>{isPrintable ? String.fromCharCode(value) : '·'}</b>
      {hex(value, 2)}
    </span>
  );
}

function Bits({ bytes, at, change }: { bytes: Uint8Array; at: number; change: (bytes: Uint8Array) => void }) {
  const byte = bytes[at];
  if (byte === undefined) return null;
  const flip = (bit: number) => change(bytes.map((each, place) => (place === at ? each ^ (1 << bit) : each)));
  return (
    <div class="toolbar bits">
      <span class="facts">Flip a bit of byte {at + 1}</span>
      <div>
        {[7, 6, 5, 4, 3, 2, 1, 0].map((bit) => (
          <button
            key={bit}
            type="button"
            aria-label={`Flip bit ${bit}, now ${(byte >> bit) & 1}`}
            onClick={() => flip(bit)}
          >
            {(byte >> bit) & 1}
          </button>
        ))}
      </div>
    </div>
  );
}

function Verdict(properties: Check & { readonly name: string; readonly format: (value: number) => string }) {
  const { name, sent, received, verdict, format } = properties;
  const { tone, text } = verdicts[verdict];
  return (
    <section class={`checksum tone-${tone}`}>
      <h3>
        <StatusMark tone={tone} />
        {name}: {text}
      </h3>
      <Figures values={{ Sent: format(sent), Received: format(received) }} />
    </section>
  );
}

function MissesPanel({ sent, state }: { readonly sent: Uint8Array; readonly state: NumberState }) {
  const [prime] = state;
  const rows = damages.map((damage) => ({ title: damage.title, ...countMisses(sent, damage, prime) }));
  const cell = (missed: number, tried: number) => (
    <span class={missed > 0 ? 'is-missed' : ''}>{tried === 0 ? '–' : `${missed} of ${tried}`}</span>
  );
  const choice = (
    <Select label="Prime" options={primes} textOf={(each) => `modulo ${formatCount(each)}`} state={state} />
  );
  return (
    <Panel name="misses" title="At every position of this text" note={choice}>
      <Table
        rows={rows}
        keyOf={({ title }) => title}
        columns={{
          Damage: ({ title }) => title,
          'Sum misses': ({ sum, tried }) => cell(sum, tried),
          'CRC-32C misses': ({ crc, tried }) => cell(crc, tried),
        }}
      />
    </Panel>
  );
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}
