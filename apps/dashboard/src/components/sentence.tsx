/** Shows a text that Synod has composed, and in which it quotes keys, values or names. */

/** A string as JSON writes it: the opening quotation mark, the content, and the closing mark, which a shortened text may lack. */
const quoted = /(")([^"\\]*(?:\\.[^"\\]*)*)("?)/;

/**
 * Isolates the content of each quotation. Otherwise a key and a value in Hebrew or Arabic would swap places. Every part
 * is an element, so that a style can shorten each by itself.
 */
export function Sentence({ text }: { readonly text: string }) {
  const isContent = (at: number) => at % 4 === 2;
  return (
    <>
      {text
        .split(quoted)
        .map((part, at) => (isContent(at) ? <bdi key={at}>{part}</bdi> : <span key={at}>{part}</span>))}
    </>
  );
}
