/**
 * Theoretical goodput of the three schemes of automatic repeat request (ARQ), as a fraction of the capacity of the
 * link. The formulas are from Bertsekas and Gallager, "Data Networks", 2nd edition (1992), section 2.4. They use
 * Stallings' notation: `p` is the probability that a frame is lost, and `a` is the propagation delay divided by the
 * time to transmit one frame. An answer therefore arrives 1 + 2a frame times after the start of a frame.
 */

/** A retransmission scheme. */
export type Scheme = 'stopAndWait' | 'goBackN' | 'selectiveRepeat';

/** All schemes, starting with the simplest. */
export const schemes: readonly Scheme[] = ['stopAndWait', 'goBackN', 'selectiveRepeat'];

/** Names of the schemes. */
export const schemeNames: Readonly<Record<Scheme, string>> = {
  stopAndWait: 'stop-and-wait',
  goBackN: 'go-back-N',
  selectiveRepeat: 'selective repeat',
};

/**
 * Returns the fraction of the link's capacity that is used for useful frames.
 *
 * @param scheme - The retransmission scheme.
 * @param loss - Loss probability p, for both frames and acknowledgements.
 * @param delayFrames - The propagation delay `a`, in frame times.
 */
export function theoreticalGoodput(scheme: Scheme, loss: number, delayFrames: number): number {
  switch (scheme) {
    case 'stopAndWait':
      // There is one frame per round trip, and a round trip succeeds when neither the frame nor its acknowledgement is
      // lost.
      return (1 - loss) ** 2 / (1 + 2 * delayFrames);
    case 'goBackN':
      // Each loss costs the frames of a whole round trip. Lost acknowledgements are covered by later ones.
      return (1 - loss) / (1 + 2 * delayFrames * loss);
    case 'selectiveRepeat':
      // Each frame is sent 1 / (1 - p) times on average, and nothing else is retransmitted.
      return 1 - loss;
  }
}
