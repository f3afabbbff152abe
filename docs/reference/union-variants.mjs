// A TypeDoc plugin: a variant of a union begins with the property that tells it from the others.
// TypeDoc sorts properties by name, which puts `type` last.
import { Application, ReflectionKind } from 'typedoc';

/** Called by TypeDoc. */
export function load(application) {
  application.on(Application.EVENT_VALIDATE_PROJECT, listDiscriminantsFirst);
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
