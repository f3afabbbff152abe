/** How long the page prefers the response to a change over the polled faults. */
import { h, render } from 'preact';
import { act } from 'preact/test-utils';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { ClusterDocument } from '../gateway/documents.js';
import { type FaultControl, useFaultControl } from './fault-bar.js';

it('shows a confirmed fault until a poll that started after it has ended, however late', async () => {
  vi.useFakeTimers();
  onTestFinished(() => {
    vi.useRealTimers();
    vi.unstubAllGlobals();
  });
  vi.stubGlobal('document', {});
  vi.stubGlobal('fetch', async () => Response.json({ faults: [{ id: 'partition', nodes: ['n1'] }] }));
  // The component creates no elements, so it needs no real DOM.
  const container = {} as HTMLElement;
  const controls: FaultControl[] = [];
  function Page({ cluster }: { readonly cluster: ClusterDocument }) {
    controls.push(useFaultControl(cluster));
    return null;
  }
  async function pollWithoutFaults(): Promise<void> {
    const cluster = { gateway: { faults: [] } } as unknown as ClusterDocument;
    await act(() => render(h(Page, { cluster }), container));
  }

  await pollWithoutFaults();
  await act(() => controls.at(-1)?.setPartitioned('n1', true));
  vi.advanceTimersByTime(10_000);
  await pollWithoutFaults();
  expect(controls.at(-1)?.partitioned).toEqual(['n1']);
  await pollWithoutFaults();
  expect(controls.at(-1)?.partitioned).toEqual([]);
});
