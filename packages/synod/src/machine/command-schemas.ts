/**
 * Ties the schemas of a machine to its commands. A definition can take over the handlers of another machine, as in
 * `commands: { ...previous.commands }`. Such a handler keeps its schema, because it relies on validated input.
 */
import { InvalidArgumentError } from '@synod/core';
import { describeValue, parseKnown } from '@synod/core/toolkit';

type Handler = (this: unknown, ...all: unknown[]) => unknown;

/** The schema of each handler that {@link withSchemas} has returned. */
const schemasOfHandlers = new WeakMap<Handler, unknown>();

/**
 * Returns the `commands` and `schemas` of a machine.
 *
 * @param given - The handlers of the definition.
 * @param declared - The schemas of the definition. They replace those that the handlers bring along.
 * @throws InvalidArgumentError when a schema has no command, or does not implement Standard Schema.
 */
export function withSchemas(given: object, declared: object) {
  const commands: Record<string, Handler> = { ...given };
  const schemas = new Map(Object.entries(parseKnown(declared, 'schemas', Object.keys(commands))));
  for (const [name, handler] of Object.entries(commands)) {
    if (schemas.has(name)) commands[name] = copyWith(handler, parseSchema(schemas.get(name), name));
    else if (schemasOfHandlers.has(handler)) schemas.set(name, schemasOfHandlers.get(handler));
  }
  return { commands: schemas.size === 0 ? given : commands, schemas: Object.fromEntries(schemas) };
}

/** Makes a copy, because an application may use one function for several commands, with different schemas or none. */
function copyWith(handler: Handler, schema: unknown): Handler {
  const copy: Handler = function (...all) {
    return handler.apply(this, all);
  };
  // The diagnosis compares the source text of the handlers on all nodes.
  copy.toString = () => String(handler);
  schemasOfHandlers.set(copy, schema);
  return copy;
}

function parseSchema(schema: unknown, name: string): unknown {
  if ('~standard' in Object(schema)) return schema;
  throw new InvalidArgumentError(
    `the schema of ${name} is ${describeValue(schema)}: it must implement Standard Schema`,
  );
}
