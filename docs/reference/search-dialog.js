// Runs in the browser: fills TypeDoc's search dialog with the hits of the site's search, which covers the guides and the
// API reference. TypeDoc still opens the dialog, and moves the selection with the arrow keys.
const hitsMax = 16;
const [input, list, status] = ['input', 'results', 'status'].map((name) =>
  document.getElementById(`tsd-search-${name}`),
);
const dialog = input.closest('dialog');
/** Resolves when the list shows the hits of the latest input. */
let pending = Promise.resolve();

status.replaceChildren();
input.addEventListener('focus', () => void loadSearch().catch(() => {}));
input.addEventListener('input', () => {
  input.removeAttribute('aria-activedescendant');
  pending = showHits();
});
// It runs before TypeDoc's listener, after which the dialog is closed and no hit is selected.
input.addEventListener('keydown', openFirstHit, { capture: true });
// A hit on the same page only changes the fragment, so the dialog would stay open.
list.addEventListener('click', () => dialog.close());
// TypeDoc covers and locks the page, and undoes that only if it has closed the dialog itself.
dialog.addEventListener('close', () => {
  dialog.classList.remove('closing');
  document.getElementById('tsd-overlay')?.remove();
  for (const property of ['overflow', 'padding-right']) document.body.style.removeProperty(property);
});

/** TypeDoc opens a selected hit. But none is selected while the index loads, or after a click into the field. */
function openFirstHit(event) {
  if (event.key !== 'Enter') return;
  // The closing dialog returns the focus to the search button, which this key would then press.
  event.preventDefault();
  if (!input.getAttribute('aria-activedescendant')) void pending.then(() => list.querySelector('a')?.click());
}

/** .vitepress/reference.js writes this module when it builds the site. */
function loadSearch() {
  return import(new URL('site-search.js', import.meta.url));
}

async function showHits() {
  const search = await loadSearch().catch(() => undefined);
  const query = input.value.trim();
  const hits = search?.index.search(query).slice(0, hitsMax) ?? [];
  list.replaceChildren(...hits.map(optionOf));
  if (search === undefined) status.textContent = 'The search could not be loaded. Reload the page.';
  else status.textContent = hits.length === 0 && query !== '' ? `No results for "${query}"` : '';
  if (hits.length > 0) input.setAttribute('aria-activedescendant', list.firstChild.id);
}

function optionOf({ id, title, titles }, at) {
  const option = Object.assign(document.createElement('li'), { id: `hit-${at}`, role: 'option' });
  option.setAttribute('aria-selected', at === 0);
  const link = Object.assign(document.createElement('a'), { href: id, tabIndex: -1 });
  // The index has the site's own headings as HTML.
  const parents = titles.map((each) => `${each} › `).join('');
  link.innerHTML = `<span class="text"><span class="parent">${parents}</span>${title}</span>`;
  option.append(link);
  return option;
}
