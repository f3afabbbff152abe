/** Injects exceptions into the event listener of the write-ahead log, which must not affect the log. */
import { openWal } from '@synod/storage-wal';

const failure = new Error('an injected listener failure');

// Each simulated log warns about its listener. Node's printer of warnings gets all others.
for (const print of process.listeners('warning')) {
  process.off('warning', print);
  process.on('warning', (warning) => {
    const isInjected = 'detail' in warning && warning.detail === failure.stack;
    if (!isInjected) print(warning);
  });
}

/** Returns a function that opens a log whose listener throws at its events. */
export function withFailingListener(open: typeof openWal = openWal): typeof openWal {
  return (options) =>
    open({
      ...options,
      onEvent: (event) => {
        options.onEvent?.(event);
        // A log that fails because of its listener must still report that, so that the run ends with a finding.
        if (event.type !== 'failed') throw failure;
      },
    });
}
