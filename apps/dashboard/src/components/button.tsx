/** Buttons that keep the keyboard's focus while they are disabled, and that act once on a double click. */
import type { ComponentProps } from 'preact';

type ButtonProperties = Omit<ComponentProps<'button'>, 'disabled' | 'role'> & {
  readonly isDisabled: boolean;
};

/**
 * A button that ignores presses and submits no form while `isDisabled` is set. Use it instead of the `disabled`
 * attribute, which makes the browser take the focus away from the button.
 */
export function Button({ isDisabled, onClick, ...attributes }: ButtonProperties) {
  return (
    <button
      type="button"
      {...attributes}
      aria-disabled={isDisabled}
      onClick={(event) => (isDisabled ? event.preventDefault() : onClick?.(event))}
    />
  );
}

/**
 * Returns a click handler that takes a double click as one click. It is for a control that undoes its action at the
 * next click, or whose place another control takes.
 */
export function onSingleClick(action: () => unknown): (event: MouseEvent) => void {
  return ({ detail: clicks }) => {
    if (clicks <= 1) action();
  };
}
