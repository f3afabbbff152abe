// A TypeDoc plugin: the exports that api-index.md links to come first on the page of their package and in the search, and
// what a package only re-exports from another is a link.
import { KindRouter, ReflectionGroup, ReflectionKind } from 'typedoc';

/** Called by TypeDoc. */
export function load(application) {
  application.renderer.defineRouter('main-exports', MainExportsRouter);
}

class MainExportsRouter extends KindRouter {
  #originals = new Map();

  buildPages(project) {
    this.#originals = findOriginals(project);
    const linked = project.readme
      .map(({ target }) => target)
      .filter((target) => target?.kindOf?.(ReflectionKind.ExportContainer) === false);
    const main = [...new Set([...linked, ...linked.flatMap((copy) => this.#originals.get(copy) ?? [])])];
    for (const model of main) model.relevanceBoost = 10;
    for (const module of project.getReflectionsByKind(ReflectionKind.Module)) {
      const copies = [...this.#originals.keys()].filter(({ parent }) => parent === module);
      // The page of a package also shows the main exports of its other entry points.
      const first = main.filter(({ parent }) => parent === module || parent.parent === module);
      module.groups.push(takeGroup(module, 'From other packages', copies));
      module.groups.unshift(takeGroup(module, 'Main exports', first));
      module.groups = module.groups.filter(({ children }) => children.length > 0);
    }
    const pages = super.buildPages(project);
    for (const [copy, original] of this.#originals) this.#redirect(copy, original);
    return pages;
  }

  buildChildPages(model, pages) {
    if (!this.#originals.has(model)) super.buildChildPages(model, pages);
  }

  /** Returns, for example, `raft/functions/createRaftEngine`. The kind keeps `machine` and `Machine` apart on any disk. */
  getIdealBaseName(model) {
    if (!model.kindOf(ReflectionKind.Module))
      return `${directoryOf(model.parent)}/${this.directories.get(model.kind)}/${model.name}`;
    return `${directoryOf(model)}/index`;
  }

  #redirect(copy, original) {
    this.fullUrls.set(copy, this.fullUrls.get(original));
    copy.relevanceBoost = 0;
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

/** Removes exports from the groups of a module, and returns a new group with them. */
function takeGroup(module, title, models) {
  for (const group of module.groups)
    group.children = group.children.filter((child) => !models.includes(child));
  const taken = new ReflectionGroup(title, module);
  taken.children = models;
  return taken;
}

function directoryOf(module) {
  return module.getFullName('/').replace('@synod/', '');
}
