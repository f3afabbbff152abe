// Runs in the browser, before a page of the API reference is shown. It completes the page's address, and shares the choice
// of light or dark with the guides.
const appearanceKey = 'vitepress-theme-appearance';
const prefersDark = matchMedia('(prefers-color-scheme: dark)');
const appearanceSwitch = createSwitch();

completeAddress();
showAppearance();
prefersDark.addEventListener('change', showAppearance);
// The choice can change in another tab, or before the reader goes back to this page.
addEventListener('storage', showAppearance);
addEventListener('pageshow', showAppearance);
addEventListener('DOMContentLoaded', () => {
  document.getElementById('tsd-toolbar-links').after(appearanceSwitch);
});

/** TypeDoc's sidebar marks the entry whose file is in the address, but VitePress removes `.html` from what it opens. */
function completeAddress() {
  const url = new URL(location.href);
  if (url.pathname.endsWith('.html')) return;
  url.pathname += url.pathname.endsWith('/') ? 'index.html' : '.html';
  history.replaceState(history.state, '', url);
}

function showAppearance() {
  const appearance = chosenAppearance();
  // VitePress's colours depend on the class. TypeDoc's depend on the attribute, which it sets again from its own key.
  document.documentElement.classList.toggle('dark', appearance === 'dark');
  document.documentElement.dataset.theme = appearance;
  localStorage.setItem('tsd-theme', appearance);
  appearanceSwitch.setAttribute('aria-checked', appearance === 'dark');
}

function chosenAppearance() {
  const choice = localStorage.getItem(appearanceKey) ?? 'auto';
  return choice === 'auto' ? systemAppearance() : choice;
}

function systemAppearance() {
  return prefersDark.matches ? 'dark' : 'light';
}

function createSwitch() {
  const button = document.createElement('button');
  button.className = 'appearance-switch';
  button.setAttribute('role', 'switch');
  button.setAttribute('aria-label', 'Dark theme');
  button.innerHTML = '<span><span class="vpi-sun"></span><span class="vpi-moon"></span></span>';
  button.addEventListener('click', switchAppearance);
  return button;
}

/** As in the guides, a reader who switches back to the system's appearance follows the system again. */
function switchAppearance() {
  const other = chosenAppearance() === 'dark' ? 'light' : 'dark';
  localStorage.setItem(appearanceKey, other === systemAppearance() ? 'auto' : other);
  showAppearance();
}
