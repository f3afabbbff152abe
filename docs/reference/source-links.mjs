// A TypeDoc plugin: if the repository has an address, each page links to the source file of its export.
// TypeDoc's own links are repeated for every member, and lead to built files for what comes from another package.
import { JSX } from 'typedoc';
import { repository } from '../brand.js';

/** Called by TypeDoc. */
export function load({ renderer }) {
  if (repository === undefined) return;
  renderer.hooks.on('content.begin', ({ page }) => {
    const file = sourceOf(page.model);
    return (
      file &&
      JSX.createElement('a', { class: 'source-link', href: `${repository}/blob/HEAD/${file}` }, 'Source')
    );
  });
}

function sourceOf(model) {
  if (model.isProject()) return undefined;
  const symbol = model.project.getSymbolIdFromReflection(model);
  // A package with several entry points has no symbol.
  const { packageName, packagePath } = symbol ?? { packageName: model.name, packagePath: 'src/index.ts' };
  const file = packagePath.replace(/^dist(.*)\.d\.ts$/, 'src$1.ts');
  return `packages/${packageName.replace('@synod/', '')}/${file}`;
}
