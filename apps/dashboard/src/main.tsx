/**
 * Entry point. Selects the page by the URL fragment. The recordings and playground pages are loaded only when they are
 * first opened, because they are large: they bundle the consensus engines and other Synod packages.
 */
import { type ComponentChildren, render } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { App } from './cluster/app.js';
import { PageHeader } from './components/page-header.js';
import { partOf } from './playground/parts.js';

const loaders = {
  recordings: () => import('./recordings/recordings.js').then(({ Recordings }) => <Recordings />),
  playground: () => import('./playground/playground.js').then(({ Playground }) => <Playground />),
};

const pageOfAddress = () =>
  partOf(location.hash) === undefined ? location.hash.slice(1).split('?')[0] : 'playground';

/** The root component. */
function Pages() {
  const [page, setPage] = useState(pageOfAddress);
  useLayoutEffect(() => {
    const update = () => setPage(pageOfAddress());
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  return page === 'recordings' || page === 'playground' ? <LazyPage key={page} page={page} /> : <App />;
}

function LazyPage({ page }: { readonly page: keyof typeof loaders }) {
  const [content, setContent] = useState<ComponentChildren>(<p class="waiting">Loading…</p>);
  useEffect(() => {
    loaders[page]().then(setContent, () =>
      setContent(
        <p class="waiting" role="alert">
          This page could not be loaded. Check that the gateway is running, and reload.
        </p>,
      ),
    );
  }, [page]);
  return (
    <div class="page">
      <PageHeader page={page} />
      <main>{content}</main>
    </div>
  );
}

// The styles are not imported here. index.html loads them, so that they apply before the first paint.
const page = document.getElementById('page');
if (page !== null) render(<Pages />, page);
