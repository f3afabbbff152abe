// A TypeDoc plugin: all options of a function are on one page. The build fails if that is not so for a main export (one that
// api-index.md links to), or if one of its options states no default.
import { Application, Comment, Converter, ReflectionKind, TypeScript as ts } from 'typedoc';

/** Called by TypeDoc. */
export function load(application) {
  application.converter.on(Converter.EVENT_CREATE_DECLARATION, listProperties);
  application.converter.on(Converter.EVENT_RESOLVE, hideAliasedType);
  application.on(Application.EVENT_VALIDATE_PROJECT, ({ readme = [] }) => {
    const problems = readme.flatMap(({ target }) => optionTypesOf(target)).flatMap(problemsOf);
    for (const problem of new Set(problems)) application.logger.error(problem);
  });
}

/** Lists the properties of `type Options = A & B`. The tag `@interface` cannot, if one of the parts is a union. */
function listProperties(context, model) {
  if (!model.kindOf(ReflectionKind.TypeAlias) || !model.name.endsWith('Options')) return;
  const [{ type }] = context.getSymbolFromReflection(model).declarations;
  if (type === undefined || !ts.isIntersectionTypeNode(type)) return;
  for (const property of context.getTypeAtLocation(type).getProperties())
    context.converter.convertSymbol(context.withScope(model), property);
}

/** The page of an alias shows its properties only if it has no type. */
function hideAliasedType({ project }, model) {
  if (!model.kindOf(ReflectionKind.TypeAlias) || model.children === undefined) return;
  project.removeTypeReflections(model.type);
  model.type = undefined;
}

/** Returns the types of the options of a function or a class. */
function optionTypesOf(model) {
  const callable = model?.children?.find((child) => child.kindOf(ReflectionKind.Constructor)) ?? model;
  return (callable?.signatures ?? [])
    .flatMap(({ parameters = [] }) => parameters)
    .filter(({ name }) => ['options', 'settings', 'limits'].includes(name))
    .flatMap(({ type }) => type.types ?? [type]);
}

function problemsOf(type) {
  const page = type.reflection ?? type.declaration;
  if (page?.children === undefined || page.type !== undefined)
    return [`${type} has no page that lists the options: export it as an interface`];
  return page.children.flatMap((option) => {
    const groups = (option.type?.types ?? [option.type]).filter(isGroupOfOptions);
    if (groups.length > 0) return groups.flatMap(problemsOf);
    return lacksDefault(option)
      ? [`${option.getFriendlyFullName()} must state its default in its comment`]
      : [];
  });
}

function isGroupOfOptions(type) {
  return /(Options|Limits|Settings)$/.test(type?.name);
}

/** A listener, such as `onEvent`, and an abort signal need no default. */
function lacksDefault({ name, flags, comment, signatures }) {
  if (!flags.isOptional || /^(on[A-Z]|signal$)/.test(name)) return false;
  const docstring = comment ?? signatures?.[0].comment;
  if (docstring?.getTag('@defaultValue') !== undefined) return false;
  return !/default|required/i.test(Comment.combineDisplayParts(docstring?.summary));
}
