/** A balancer's reason for the traffic of a server. */

/** The sentence, in a box of fixed size, so that a change of it moves nothing. */
export function TrafficReason({ text }: { readonly text: string | undefined }) {
  return (
    <span class="panel-note traffic-reason" title={text}>
      {text}
    </span>
  );
}
