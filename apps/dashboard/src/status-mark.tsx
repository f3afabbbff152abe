/** Marks for verdicts. The shapes differ, so that they can be distinguished without colour. */

const circle = 'M16 2a14 14 0 1 0 .01 0Z';
const shapes = {
  good: [circle, 'm10 16.5 4 4 8-9'],
  warning: ['M16 3 30 28H2Z', 'M16 12.5v6m0 5v.1'],
  bad: ['M10 2h12l8 8v12l-8 8H10l-8-8V10Z', 'm11 11 10 10m0-10L11 21'],
  unknown: [circle, 'M10 16h12'],
} as const;

/** Mark for a verdict. It is hidden from screen readers, because the label is next to it. */
export function StatusMark({ tone }: { readonly tone: keyof typeof shapes }) {
  const [outline, sign] = shapes[tone];
  return (
    <svg class={`status-mark tone-${tone}`} viewBox="0 0 32 32" aria-hidden="true">
      <path d={outline} />
      <path class="status-sign" d={sign} />
    </svg>
  );
}
