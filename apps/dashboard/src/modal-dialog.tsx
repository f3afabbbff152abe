/** Modal dialog. The browser keeps the focus inside it, closes it on Escape, and then restores the focus. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

interface ModalDialogProperties {
  readonly title: string;
  /** Label of the button that closes the dialog. It has the focus at first. */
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
