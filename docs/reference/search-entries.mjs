// A TypeDoc plugin: lists the exports and their methods in search-entries.json, for the search of the whole site.
import { writeFileSync } from 'node:fs';
import * as path from 'node:path';
import { Comment, ReflectionKind, RendererEvent } from 'typedoc';

/** Called by TypeDoc. */
export function load({ renderer }) {
  renderer.on(RendererEvent.END, ({ outputDirectory, pages }) => {
    const urlOf = (model) => renderer.router.getFullUrl(model).replace('.html', '');
    const entries = pages
      .map(({ model }) => model)
      .filter((model) => !model.kindOf(ReflectionKind.ExportContainer))
      .flatMap((model) => entriesOf(model, urlOf));
    writeFileSync(path.join(outputDirectory, 'search-entries.json'), JSON.stringify(entries));
  });
}

function entriesOf(model, urlOf) {
  const titles = [model.parent.getFullName('/')];
  const members = (model.children ?? []).filter(({ flags }) => !flags.isInherited);
  const names = [...members.map(({ name }) => name), ...variantNamesOf(model)].join(' ');
  const isMain = model.relevanceBoost > 1;
  const methods = members
    .filter((member) => member.kindOf(ReflectionKind.Method))
    .map((method) => ({
      url: urlOf(method),
      title: `${model.name}.${method.name}`,
      titles,
      text: summaryOf(method),
    }));
  return [
    { url: urlOf(model), title: model.name, titles, text: `${summaryOf(model)} ${names}`, isMain },
    ...methods,
  ];
}

/** Returns, for example, `tick` and `receive` for a union of objects with these values of `type`. */
function variantNamesOf(model) {
  const variants = model.type?.type === 'union' ? model.type.types : [];
  return variants.flatMap(({ declaration }) => declaration?.children?.[0].type?.value ?? []);
}

function summaryOf(model) {
  return Comment.combineDisplayParts((model.comment ?? model.signatures?.[0].comment)?.summary);
}
