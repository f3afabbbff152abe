// A TypeDoc plugin: a type of another package is a link. A package sees the declaration files of the others, and without
// source maps TypeDoc does not know that they stand for the documented source files.
import { Application, ReflectionKind, ReflectionSymbolId } from 'typedoc';

/** Called by TypeDoc. */
export function load(application) {
  application.on(Application.EVENT_PROJECT_REVIVE, (project) => {
    for (const model of project.getReflectionsByKind(ReflectionKind.SomeExport)) {
      const source = project.getSymbolIdFromReflection(model)?.toObject();
      if (!source?.packagePath.startsWith('src/')) continue;
      const packagePath = source.packagePath.replace(/^src(.*)\.ts$/, 'dist$1.d.ts');
      project.registerSymbolId(model, new ReflectionSymbolId({ ...source, packagePath }));
    }
  });
}
