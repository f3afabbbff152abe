/** The header that all pages share: the name, and links to the pages. */
import type { ComponentChildren } from 'preact';

const pageNames = { cluster: 'Cluster', recordings: 'Recordings', playground: 'Playground' };

/** The header. Its children are shown after the links. */
export function PageHeader({
  page,
  children,
}: {
  readonly page: keyof typeof pageNames;
  readonly children?: ComponentChildren;
}) {
  return (
    <header class="header">
      <h1>
        <Emblem />
        Synod
      </h1>
      <nav class="page-links" aria-label="Pages">
        {Object.entries(pageNames).map(([id, name]) => (
          <a key={id} href={`#${id}`} aria-current={id === page ? 'page' : undefined}>
            {name}
          </a>
        ))}
      </nav>
      {children}
    </header>
  );
}

function Emblem() {
  return (
    <svg class="emblem" viewBox="0 0 32 32" aria-hidden="true">
      <circle class="emblem-ring" cx="16" cy="17" r="9.5" />
      <circle class="emblem-member" cx="7.8" cy="21.8" r="4" />
      <circle class="emblem-member" cx="24.2" cy="21.8" r="4" />
      <circle class="emblem-leader" cx="16" cy="7.5" r="5.5" />
    </svg>
  );
}
