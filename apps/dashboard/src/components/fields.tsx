/** Parts of forms: inputs with their labels, and the error of a request. */

import type { RequestProblem } from '../gateway/gateway-requests.js';
import { Sentence } from './sentence.js';

interface FieldProperties<Value> {
  readonly label: string;
  /** The value and its setter, as `useState` returns them. */
  readonly state: readonly [Value, (value: Value) => void];
}

interface TextFieldProperties extends FieldProperties<string> {
  readonly name?: string;
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly maxLength?: number;
  /** Validation message that prevents the form from being submitted; empty if the value is valid. */
  readonly validity?: string;
}

/** An input for text. */
export function TextField({ label, state: [value, setValue], validity = '', ...input }: TextFieldProperties) {
  return (
    <label>
      <span>{label}</span>
      <input
        ref={(element) => element?.setCustomValidity(validity)}
        value={value}
        onInput={(event) => setValue(event.currentTarget.value)}
        dir="auto"
        autocomplete="off"
        spellcheck={false}
        {...input}
      />
    </label>
  );
}

/** A checkbox. `hint` is shown as a tooltip. */
export function Checkbox({
  label,
  hint,
  state: [isOn, setOn],
}: FieldProperties<boolean> & { readonly hint?: string }) {
  return (
    <label class="check" title={hint}>
      <input type="checkbox" checked={isOn} onInput={(event) => setOn(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

interface SelectProperties<Value> extends FieldProperties<Value> {
  readonly options: readonly Value[];
  readonly textOf?: (option: Value) => string;
  readonly disabled?: boolean;
}

/** A drop-down list. `label` is not visible, and is only read by screen readers. */
export function Select<Value>({
  label,
  state,
  options,
  textOf = String,
  disabled = false,
}: SelectProperties<Value>) {
  const [value, setValue] = state;
  return (
    <select
      aria-label={label}
      disabled={disabled}
      value={String(value)}
      onChange={(event) => setValue(options[event.currentTarget.selectedIndex] ?? value)}
    >
      {options.map((option) => (
        <option key={option} value={String(option)}>
          {textOf(option)}
        </option>
      ))}
    </select>
  );
}

/** A slider over the numbers in `options`, which must be ascending. The label and the value are shown above it. */
export function Slider({
  label,
  state: [value, setValue],
  options,
  textOf = String,
}: SelectProperties<number>) {
  return (
    <label class="setting">
      {label}
      <b aria-hidden="true">{textOf(value)}</b>
      <input
        type="range"
        max={options.length - 1}
        value={options.indexOf(value)}
        aria-valuetext={textOf(value)}
        onInput={(event) => setValue(options[event.currentTarget.valueAsNumber] ?? value)}
      />
    </label>
  );
}

/** Shows why a request has failed, if it has. */
export function Refusal({ problem }: { readonly problem: RequestProblem | string | undefined }) {
  return problem === undefined ? null : (
    <p class="refusal" role="alert">
      <Sentence text={typeof problem === 'string' ? problem : `${problem.code}: ${problem.message}`} />
    </p>
  );
}
