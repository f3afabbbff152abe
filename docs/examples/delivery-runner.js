import { segmentBytes } from '@synod/integrity';

/** Runs one end, a sender or a receiver, against real time: `send` takes bytes to the other end. */
export function runEnd(end, { send, onEffects = () => {} }) {
  let timer;

  function step(input) {
    end.step({ ...input, nowMs: performance.now() });
    for (let effects = end.takeEffects(); effects !== undefined; effects = end.takeEffects()) {
      onEffects(effects); // deliver, and make durable what must survive; only then send
      for (const segment of effects.send) send(segmentBytes(segment));
    }
    clearTimeout(timer);
    if (end.wakeAtMs === undefined) return;
    timer = setTimeout(step, Math.max(0, end.wakeAtMs - performance.now()), { type: 'tick' });
  }

  return { step, stop: () => clearTimeout(timer) };
}
