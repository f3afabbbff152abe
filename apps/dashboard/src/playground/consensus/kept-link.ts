/**
 * Keeps the link to the user's scene while the browser's tab is open, also when the tab loads another document, such as
 * the site's API reference.
 */

const storageKey = 'synod-playground';

/** Returns the link that was kept last, if there is one. */
export function keptLink(): string | undefined {
  try {
    return sessionStorage.getItem(storageKey) ?? undefined;
  } catch {
    return undefined;
  }
}

/** Keeps a link, unless the browser refuses to store it. */
export function keepLink(link: string): void {
  try {
    sessionStorage.setItem(storageKey, link);
  } catch {
    // The user has blocked the storage of sites. The scene is still in the page's address.
  }
}
