/** A button that copies a text to the clipboard. */
import { useState } from 'preact/hooks';

interface CopyButtonProperties {
  readonly label: string;
  readonly text: string;
  /** Called if the browser refuses. Returns the advice that the button then shows. */
  readonly onRefused: () => string;
}

/** The button. It shows the outcome until the text changes. */
export function CopyButton({ label, text, onRefused }: CopyButtonProperties) {
  const [result, setResult] = useState<{ readonly text: string; readonly outcome: string }>();
  async function copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(text);
      setResult({ text, outcome: 'Copied' });
    } catch {
      // The clipboard needs HTTPS and the user's permission.
      setResult({ text, outcome: onRefused() });
    }
  }
  return (
    <button type="button" aria-live="polite" onClick={() => void copy()}>
      {result?.text === text ? result.outcome : label}
    </button>
  );
}
