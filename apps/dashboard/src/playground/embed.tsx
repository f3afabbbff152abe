/** Embeds the playground in another site. A shadow root isolates the playground's styles from the site's styles. */
import { render } from 'preact';
import { DarkScheme } from '../components/time-chart.js';
// biome-ignore lint/correctness/useImportExtensions: Vite's query follows the extension.
import styles from '../styles.css?inline';
import { Playground } from './playground.js';

/** An embedded playground. */
export interface EmbeddedPlayground {
  /** Changes the colour scheme. */
  setDark(isDark: boolean): void;
  /** Stops the playground and removes its listeners. */
  remove(): void;
}

/** Shows the playground in an element, replacing the element's content. */
export function embedPlayground(host: HTMLElement, startsDark: boolean): EmbeddedPlayground {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(styles);
  const darkRules = [...sheet.cssRules]
    .filter((rule) => rule instanceof CSSMediaRule)
    .filter(({ conditionText }) => conditionText.includes('prefers-color-scheme'));
  const root = host.attachShadow({ mode: 'open' });
  root.adoptedStyleSheets = [sheet];
  function setDark(isDark: boolean): void {
    host.style.colorScheme = isDark ? 'dark' : 'light';
    for (const { media } of darkRules) media.mediaText = isDark ? 'all' : 'not all';
    render(
      <DarkScheme.Provider value={isDark}>
        <div class="embedded">
          <Playground />
        </div>
      </DarkScheme.Provider>,
      root,
    );
  }
  setDark(startsDark);
  return { setDark, remove: () => render(null, root) };
}
