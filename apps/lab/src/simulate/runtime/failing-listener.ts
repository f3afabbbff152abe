/** Injects exceptions into the event listener of the write-ahead log, to check that they do not affect the log. */
import { openWal } from '@synod/storage-wal';

const failure = new Error('an injected listener failure');

// The injected exception makes a simulated log emit a process warning. Hide these warnings, and print all others.
for (const print of process.listeners('warning')) {
  process.off('warning', print);
  process.on('warning', (warning) => {
    const isInjected = 'detail' in warning && warning.detail === failure.stack;
    if (!isInjected) print(warning);
  });
}

/** Wraps `open`, so that the log's event listener throws on every event except `failed`. */
export function withFailingListener(open: typeof openWal = openWal): typeof openWal {
  return (options) =>
    open({
      ...options,
      onEvent: (event) => {
        options.onEvent?.(event);
        // Do not throw on `failed`. If the exceptions do break the log, the log must still be able to report its
        // failure, so that the simulator detects the bug.
        if (event.type !== 'failed') throw failure;
      },
    });
}
