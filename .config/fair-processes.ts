// Linux divides processor time equally between sessions ("The autogroup feature" in sched(7)). Each process that a test
// starts has a session of its own, but vitest and all its workers share one. On a busy machine, the nodes and clients inside a
// worker would get a fraction of the time that any other process gets, and miss their deadlines. This gives each new
// session about the weight of one worker.
import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { readFileSync, writeFileSync } from 'node:fs';

/** Each step divides the weight by 1.25. */
const niceValue = 5;

subscribe('child_process', (message) => {
  const { process: child } = message as { readonly process: ChildProcess };
  child.once('spawn', () => {
    const file = `/proc/${child.pid}/autogroup`;
    try {
      if (readFileSync(file, 'utf8') !== readFileSync('/proc/self/autogroup', 'utf8'))
        writeFileSync(file, String(niceValue));
    } catch {
      // The process has ended, or the system lacks or limits the feature.
    }
  });
});
