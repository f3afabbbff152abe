/** Shows a violation of linearizability in words, and as the timeline that `@synod/linearizability` draws. */
import { register, renderHistory } from '@synod/linearizability';
import { useEffect, useRef } from 'preact/hooks';
import { DialogButton, Panel } from '../components/containers.js';
import type { Violation } from './violation.js';

const operationsMax = 16;

/** Panel with the explanation. */
export function ViolationPanel({ violation }: { readonly violation: Violation }) {
  const rows = { Read: violation.read, Expected: violation.expected, Why: violation.why };
  return (
    <Panel name="violation" title="Violation" packageName="linearizability">
      <dl>
        {Object.entries(rows).map(([term, text]) => (
          <div key={term}>
            <dt>{term}</dt>
            <dd>{text}</dd>
          </div>
        ))}
      </dl>
      <DialogButton label="Show the timeline…" title="Timeline of the violation">
        <Timeline result={violation.result} />
      </DialogButton>
    </Panel>
  );
}

function Timeline({ result }: Pick<Violation, 'result'>) {
  const host = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (host.current !== null) showPage(host.current, renderHistory(register(), result, { operationsMax }));
  }, []);
  return <div ref={host} class="violation-timeline" />;
}

/**
 * Shows the picture's page in a shadow root, which keeps its styles apart. They are applied through the CSS object model,
 * because a content security policy may forbid them in HTML. `renderHistory` escapes all text of the history.
 */
function showPage(host: HTMLElement, page: string): void {
  const [, styles = '', body = ''] = /<style>(.*)<\/style>.*<\/h1>(.*)<\/body>/s.exec(page) ?? [];
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(styles.replaceAll(':root', ':host'));
  const root = host.attachShadow({ mode: 'open' });
  root.adoptedStyleSheets = [sheet];
  root.innerHTML = body.replaceAll(' style="', ' data-style="');
  for (const element of root.querySelectorAll<HTMLElement>('[data-style]'))
    element.style.cssText = element.dataset.style ?? '';
  // A link cannot lead into a shadow root, so the picture is scrolled to the failure instead.
  root.querySelector('p:has(> a)')?.remove();
  const figure = root.querySelector('figure');
  if (figure === null) return;
  figure.tabIndex = 0;
  figure.scrollLeft = Number(root.querySelector('#failure')?.getAttribute('x1')) + 150 - figure.clientWidth;
}
