/** A button that can be disabled without losing the keyboard's focus. */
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
