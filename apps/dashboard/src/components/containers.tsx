/** Containers that all pages share: panels, tables, dialogs and scrollable areas. They work with the keyboard. */
import type { ComponentChildren, RenderableProps } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { PackageName } from './marks.js';

interface PanelProperties {
  /** Gives the panel the class `is-NAME`, and its heading the id `NAME-title`. */
  readonly name: string;
  readonly title: string;
  /** The Synod package that the panel demonstrates, without `@synod/`. It is shown beside the title. */
  readonly packageName?: string;
  /** Text or a control beside the title. */
  readonly note?: ComponentChildren;
}

/** A section with a heading. */
export function Panel({ name, title, packageName, note, children }: RenderableProps<PanelProperties>) {
  return (
    <section class={`panel is-${name}`} aria-labelledby={`${name}-title`}>
      <div class="panel-head">
        <h2 id={`${name}-title`}>{title}</h2>
        {packageName && <PackageName name={packageName} />}
        {note && <span class="panel-note">{note}</span>}
      </div>
      {children}
    </section>
  );
}

/** Maps each column heading to the function that renders the column's cells. */
export type Columns<Row> = Readonly<Record<string, (row: Row) => ComponentChildren>>;

interface TableProperties<Row> {
  readonly rows: readonly Row[];
  readonly columns: Columns<Row>;
  /** Identifies a row, so that it keeps the focus when other rows change. */
  readonly keyOf: (row: Row) => string | number;
}

/** A table with a heading for each column. */
export function Table<Row>({ rows, columns, keyOf }: TableProperties<Row>) {
  return (
    <table>
      <thead>
        <tr>
          {Object.keys(columns).map((name) => (
            <th key={name}>{name}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            {Object.entries(columns).map(([name, cell]) => (
              <td key={name}>{cell(row)}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** A row of labelled values. Each value is shown below its label. */
export function Figures({ values }: { readonly values: Readonly<Record<string, string>> }) {
  return (
    <dl class="figures">
      {Object.entries(values).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Button that shows its children in a dialog. */
export function DialogButton({ label, title, children }: RenderableProps<{ label: string; title: string }>) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class="dialog-button" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {label}
      </button>
      {isOpen && (
        <ModalDialog title={title} closeLabel="Close" onClose={() => setOpen(false)}>
          {children}
        </ModalDialog>
      )}
    </>
  );
}

interface ModalDialogProperties {
  readonly title: string;
  /** Label of the button that closes the dialog. This button has the focus when the dialog opens. */
  readonly closeLabel: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/**
 * Shows its children in a dialog. A form with `method="dialog"` inside the dialog closes the dialog when it is
 * submitted.
 */
export function ModalDialog({ title, closeLabel, onClose, children }: ModalDialogProperties) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} aria-label={title} onClose={onClose}>
      <form method="dialog" class="panel-head">
        <h2>{title}</h2>
        <button type="submit">{closeLabel}</button>
      </form>
      {children}
    </dialog>
  );
}

interface ScrollBoxProperties {
  /** Id of the heading that labels the area. */
  readonly labelledBy: string;
  readonly children: ComponentChildren;
}

/** Scrollable area that can also be scrolled with the keyboard. */
export function ScrollBox({ labelledBy, children }: ScrollBoxProperties) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: not every browser lets the keyboard scroll a box without it.
    <section class="scroll" tabIndex={0} aria-labelledby={labelledBy}>
      {children}
    </section>
  );
}
