// A TypeDoc plugin: each export that api-index.md links to gets a page of its own, and what a package only re-exports from
// another is a link. A page for every export would make the site's build several times slower.
import { PageKind, ReflectionGroup, ReflectionKind, Slugger } from 'typedoc';
import { ModuleRouter } from 'typedoc-plugin-markdown';

/** Called by TypeDoc. */
export function load(application) {
  application.renderer.defineRouter('main-exports', MainExportsRouter);
}

class MainExportsRouter extends ModuleRouter {
  #main = [];
  #originals = new Map();

  buildPages(project) {
    this.#originals = findOriginals(project);
    const linked = project.readme
      .map(({ target }) => target)
      .filter((target) => target?.kindOf?.(ReflectionKind.ExportContainer) === false);
    this.#main = [...new Set(linked.map((target) => this.#originals.get(target) ?? target))];
    regroup('From other packages', [...this.#originals.keys()]);
    regroup('Main exports', [...new Set([...linked, ...this.#main])]);
    const pages = super.buildPages(project);
    for (const [copy, original] of this.#originals) this.#redirect(copy, original);
    return pages;
  }

  buildChildPages(model, pages) {
    if (this.#originals.has(model)) return;
    if (!this.#main.includes(model)) return super.buildChildPages(model, pages);
    // The kind keeps the function `machine` and the type `Machine` apart where file names ignore case.
    const module = this.getIdealBaseName(model.parent).replace(/\/index$/, '');
    const url = this.getFileName(`${this.directories.get(model.kind)}/${module}/${model.name}`);
    this.fullUrls.set(model, url);
    this.sluggers.set(model, new Slugger(this.sluggerConfiguration));
    pages.push({ kind: PageKind.Reflection, model, url });
    model.traverse((child) => void this.buildAnchors(child, model));
  }

  #redirect(copy, original) {
    this.fullUrls.set(copy, this.fullUrls.get(original));
    for (const child of copy.children ?? [])
      this.#redirect(child, original.getChildByName([child.name]) ?? original);
  }
}

/** Maps each export to the same one in the package that declares it, if that is another. */
function findOriginals(project) {
  const originals = new Map();
  const exportsOf = (module) =>
    (module?.children ?? []).flatMap((child) =>
      child.kindOf(ReflectionKind.Module) ? exportsOf(child) : [child],
    );
  const sourceOf = (model) => project.getSymbolIdFromReflection(model);
  for (const module of project.children)
    for (const copy of exportsOf(module)) {
      const { packageName = module.name, packagePath } = sourceOf(copy) ?? {};
      if (packageName === module.name) continue;
      const original = exportsOf(project.getChildByName([packageName])).find(
        (each) =>
          each.name === copy.name &&
          each.kind === copy.kind &&
          fileOf(sourceOf(each)?.packagePath) === fileOf(packagePath),
      );
      if (original !== undefined) originals.set(copy, original);
    }
  return originals;
}

/** A package sees its own source files, and the declaration files of others. */
function fileOf(path = '') {
  return path.replace(/^.*\/|\..*$/g, '');
}

/** Moves exports into a new first group of their modules. */
function regroup(title, models) {
  for (const module of new Set(models.map(({ parent }) => parent))) {
    const first = new ReflectionGroup(title, module);
    first.children = models.filter(({ parent }) => parent === module);
    for (const group of module.groups)
      group.children = group.children.filter((child) => !models.includes(child));
    module.groups = [first, ...module.groups.filter(({ children }) => children.length > 0)];
  }
}
