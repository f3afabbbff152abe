/**
 * Whether promises may have settled since the runner last waited for them. If so, the runner waits again before it
 * advances virtual time.
 */
export interface AsyncActivity {
  /** Set to `true` when an asynchronous operation begins or ends. */
  occurred: boolean;
}
