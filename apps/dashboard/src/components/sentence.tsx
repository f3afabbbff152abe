/** Shows a text that Synod has composed, and in which it quotes keys, values or names. */

/** A string in double quotes, as JSON writes it. In a shortened text, it may lack its end. */
const quoted = /("[^"\\]*(?:\\.[^"\\]*)*"?)/;

/** Isolates each quoted part. Otherwise a key and a value in Hebrew or Arabic would swap places. */
export function Sentence({ text }: { readonly text: string }) {
  return <>{text.split(quoted).map((part, at) => (at % 2 === 0 ? part : <bdi key={at}>{part}</bdi>))}</>;
}
