/** The legend of a drawing in the playground. */

interface LegendProperties {
  /** The label of each kind of mark. The key selects the mark's CSS class: `leader` is drawn with `is-leader`. */
  readonly labels: Readonly<Record<string, string>>;
  /** Text after the last mark. */
  readonly note?: string;
}

/** Shows a sample of each mark beside its meaning. */
export function Legend({ labels, note }: LegendProperties) {
  return (
    <ul class="legend">
      {Object.entries(labels).map(([kind, text]) => (
        <li key={kind}>
          <i class={`swatch is-${kind}`} />
          {text}
        </li>
      ))}
      {note && <li>{note}</li>}
    </ul>
  );
}
