// A TypeDoc plugin: the exports that api-index.md links to come first on their pages, in the order of the index.
import { ReflectionGroup, ReflectionKind, RendererEvent } from 'typedoc';

/** Called by TypeDoc. */
export function load(application) {
  application.renderer.on(RendererEvent.BEGIN, ({ project }) => {
    const linked = project.readme
      .map(({ target }) => target)
      .filter((target) => target?.kindOf?.(ReflectionKind.ExportContainer) === false);
    for (const module of new Set(linked.map(({ parent }) => parent))) {
      const main = new ReflectionGroup('Main exports', module);
      main.children = linked.filter(({ parent }) => parent === module);
      for (const group of module.groups)
        group.children = group.children.filter((child) => !linked.includes(child));
      module.groups = [main, ...module.groups.filter(({ children }) => children.length > 0)];
    }
  });
}
