/** Shows a load balancer's explanation of how much traffic a server gets. */
import { WholeText } from './whole-text.js';

/** Shows `text` in a box of fixed size, so that the layout does not shift when the text changes. */
export function TrafficReason({ text = '' }: { readonly text: string | undefined }) {
  return <WholeText class="panel-note traffic-reason" title="Reason" text={text} isProse />;
}
