// A TypeDoc plugin: a variant of a union begins with the property that tells it from the others, and TypeDoc's search finds
// the union by the names of its variants. TypeDoc sorts properties by name, which puts `type` last.
import { Application, IndexEvent, ReflectionKind } from 'typedoc';

/** Called by TypeDoc. */
export function load(application) {
  application.on(Application.EVENT_VALIDATE_PROJECT, listDiscriminantsFirst);
  application.renderer.on(IndexEvent.PREPARE_INDEX, addVariantsToSearch);
}

function listDiscriminantsFirst(project) {
  for (const model of project.getReflectionsByKind(ReflectionKind.All)) {
    const lists = [model, ...(model.groups ?? [])].map(({ children }) => children);
    for (const members of lists) members?.sort((a, b) => rankOf(a) - rankOf(b));
  }
}

/** A discriminant is named `type`, or has only one value, such as `ok: true`. */
function rankOf(member) {
  if (!member.kindOf(ReflectionKind.Property)) return 2;
  if (member.name === 'type') return 0;
  return member.type?.type === 'literal' && !member.flags.isOptional ? 1 : 2;
}

function addVariantsToSearch(event) {
  // TypeDoc skips these results anyway, but would then give each later one the fields of another.
  event.searchResults = event.searchResults.filter(({ relevanceBoost }) => relevanceBoost !== 0);
  event.searchFields = event.searchResults.map((model) => ({ variants: variantNamesOf(model) }));
  event.searchFieldWeights.variants = 1;
}

/** Returns, for example, `tick receive propose` for a union of objects with these values of `type`. */
function variantNamesOf(model) {
  const variants = model.type?.type === 'union' ? model.type.types : [];
  return variants.flatMap(({ declaration }) => declaration?.children?.[0].type?.value ?? []).join(' ');
}
